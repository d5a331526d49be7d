/** What comes back from the image editor: each keyframe over its frame, and the state of its propagation. */
import { batch } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Painting, Source } from "./backend.ts";
import { Button, FileButton, Icon, ProgressLine } from "./controls.tsx";
import { t, timecode } from "./i18n.ts";
import { inspected, seek, stop } from "./playback.ts";
import { addKeyframes, addPaintings, isInRange, removePaintings, type Step, tasks, trip, uploading } from "./round-trip.ts";
import { backend } from "./state.ts";
import { Thumbnail } from "./thumbnail.tsx";
import { showBothSides } from "./wipe.tsx";

export function TaskLine({ step }: { step: Step }) {
  const { progress, cancel, retry } = tasks.value[step] ?? {};
  if (retry) return <div class="row task"><Button onClick={retry}>{t("try_again")}</Button></div>;
  return progress ? <div class="row task"><ProgressLine progress={progress} /><Button onClick={cancel!}>{t("cancel")}</Button></div> : null;
}

export function PaintingsStep({ of }: { of: Source }) {
  const { paintings } = trip.value, box = useRef<HTMLDivElement>(null), any = paintings.length > 0;
  useLayoutEffect(() => void (any && box.current!.scrollIntoView({ block: "nearest" })), [paintings.length]);
  return (
    <div class="returned" ref={box}>
      {any && <ul class="paintings" aria-label={t("keyframe_list")}>{paintings.map((one, index) => <Card key={one.image} painting={one} n={index + 1} of={of} />)}</ul>}
      <FileButton id="keyframe-file" class="drop link" accept="image/*" multiple onFiles={addKeyframes}>
        <Icon name="add" /><span class="wide">{t("keyframe_drop")}</span><span class="narrow">{t("keyframe_choose")}</span>
      </FileButton>
    </div>
  );
}

/** Shown with the main button, where it stays in view when the panel is closed. */
export function KeyframeProgress() {
  if (uploading.value) return <div class="row task"><ProgressLine progress={uploading.value} /></div>;
  return <TaskLine step={tasks.value.locating ? "locating" : "propagating"} />;
}

function Card({ painting, n, of }: { painting: Painting; n: number; of: Source }) {
  const { image, aligned = image, time, problem } = painting, url = backend.keyframes!.imageUrl(aligned);
  const index = time === null ? null : Math.round(time * of.rate), reason = isInRange(time) ? problem : "outside", isShown = inspected.value === url;
  function inspect() {
    batch(() => (stop(), seek(index!), showBothSides()));
    inspected.value = isShown ? null : url;
  }
  const refocus = () => document.getElementById("keyframe-file")!.focus({ preventScroll: true }); // the pressed button disappears
  return (
    <li data-problem={reason ?? undefined}>
      <Button class="overlay" label={t("keyframe_compare", { n })} aria-pressed={isShown} disabled={index === null} onClick={inspect}>
        <Thumbnail of={of} frame={index ?? 0} /><img class="thumbnail" src={url} alt="" loading="lazy" draggable={false} />
        {index !== null && <span class="badge">{reason ? t(`keyframe_${reason}`) : timecode(index, of.rate)}</span>}
      </Button>
      <Button class="remove" icon="close" label={t("keyframe_remove", { n })} onClick={() => (refocus(), removePaintings([painting]))} />
      {reason === "mismatch" && <Button class="link" onClick={() => (refocus(), addPaintings([{ ...painting, problem: null }]))}>{t("keyframe_force")}</Button>}
    </li>
  );
}
