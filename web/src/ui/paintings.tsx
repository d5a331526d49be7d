/** What comes back from the image editor: each keyframe over its frame, and the state of its propagation. */
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Painting, Source } from "./backend.ts";
import { Button, FileButton, Icon, ProgressLine } from "./controls.tsx";
import { t, timecode } from "./i18n.ts";
import { addPaintings, findFreeFrame, frameOf, movePainting, removePaintings } from "./keyframe-edits.ts";
import { CARD_TYPE, isMovable } from "./keyframe-marks.tsx";
import { inspect, inspected } from "./playback.ts";
import { addKeyframes, isInRange, type Step, tasks, uploading } from "./round-trip.ts";
import { backend, trip } from "./state.ts";
import { Thumbnail } from "./thumbnail.tsx";
import { showBothSides } from "./wipe.tsx";

export function TaskLine({ step }: { step: Step }) {
  const { progress, cancel, retry } = tasks.value[step] ?? {};
  if (retry)
    return (
      <div class="row task">
        <Button onClick={retry}>{t("try_again")}</Button>
      </div>
    );
  return progress ? (
    <div class="row task">
      <ProgressLine progress={progress} />
      <Button onClick={cancel!}>{t("cancel")}</Button>
    </div>
  ) : null;
}

export function PaintingsStep({ of }: { of: Source }) {
  const { paintings } = trip.value,
    box = useRef<HTMLDivElement>(null),
    any = paintings.length > 0;
  useLayoutEffect(
    () => void (any && box.current!.scrollIntoView({ block: "nearest" })),
    [String(paintings.map(({ image }) => image).sort())],
  );
  return (
    <div class="returned" ref={box}>
      {any && (
        <ul class="paintings" aria-label={t("keyframe_list")}>
          {paintings.map((one, index) => (
            <Card key={one.image} painting={one} n={index + 1} of={of} />
          ))}
        </ul>
      )}
      <LastChange />
      <FileButton id="keyframe-file" class="drop link" accept="image/*" multiple onFiles={addKeyframes}>
        <Icon name="add" />
        <span class="wide">{t("keyframe_drop")}</span>
        <span class="narrow">{t("keyframe_choose")}</span>
      </FileButton>
    </div>
  );
}

/** Says what the last change did, so that a replaced keyframe doesn't go unnoticed. */
function LastChange() {
  const last = trip.value.lastChange;
  return (
    <p class="last-change" role="status" data-kind={last?.kind}>
      {last && t(`keyframes_${last.kind}`, { n: last.n })}
    </p>
  );
}

/** Shown with the main button, where it stays in view when the panel is closed. */
export function KeyframeProgress() {
  if (uploading.value)
    return (
      <div class="row task">
        <ProgressLine progress={uploading.value} />
      </div>
    );
  return <TaskLine step={trip.value.incoming.length ? "locating" : "propagating"} />;
}

function Card({ painting, n, of }: { painting: Painting; n: number; of: Source }) {
  const { image, aligned = image, time, problem } = painting,
    url = backend.keyframes!.imageUrl(aligned);
  const index = frameOf(painting),
    reason = isInRange(time) ? problem : "outside",
    isShown = inspected.value === image;
  const badge = index === null ? null : reason ? t(`keyframe_${reason}`) : timecode(index, of.rate);
  const compare = () => (inspect(isShown ? null : image, index!), showBothSides());
  function nudge(by: number) {
    const to = findFreeFrame(painting, index!, by);
    inspect(image, to);
    movePainting(painting, to);
  }
  const refocus = () => document.getElementById("keyframe-file")!.focus({ preventScroll: true }); // the pressed button disappears
  return (
    <li
      data-problem={reason ?? undefined}
      draggable={isMovable(painting)}
      onDragStart={event => event.dataTransfer!.setData(CARD_TYPE, image)}
    >
      <Button
        class="overlay"
        label={t("keyframe_compare", { n }) + (badge ? `: ${badge}` : "")}
        aria-pressed={isShown}
        disabled={index === null}
        onClick={compare}
      >
        <Thumbnail of={of} frame={index ?? 0} />
        <img class="thumbnail" src={url} alt="" loading="lazy" draggable={false} />
        {badge && <span class="badge">{badge}</span>}
      </Button>
      <Button
        class="remove"
        icon="close"
        label={t("keyframe_remove", { n })}
        onClick={() => (refocus(), removePaintings([painting]))}
      />
      {isShown &&
        !reason && ( // on a phone, a frame is narrower than a finger
          <div class="nudge">
            <Button icon="previous" label={t("keyframe_earlier")} onClick={() => nudge(-1)} />
            <Button icon="next" label={t("keyframe_later")} onClick={() => nudge(1)} />
          </div>
        )}
      {reason === "mismatch" && (
        <Button class="link" onClick={() => (refocus(), addPaintings([{ ...painting, problem: null }]))}>
          {t("keyframe_force")}
        </Button>
      )}
    </li>
  );
}
