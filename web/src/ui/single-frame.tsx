/** A single frame that goes to an image editor or is painted by hand, usually to repair a part of the video. */
import { computed } from "@preact/signals";
import type { Options, Painting, Source } from "./backend.ts";
import { Button } from "./controls.tsx";
import { t, timecode } from "./i18n.ts";
import { frameOf } from "./keyframe-edits.ts";
import { restingFrame, seek, within } from "./playback.ts";
import { openTrip } from "./round-trip.ts";
import { SendImage } from "./send-image.tsx";
import { backend, clip, frame, rangeOf, source, stageOptions, timeOf, trip, updateTrip } from "./state.ts";
import { Thumbnail } from "./thumbnail.tsx";

/** Saved frames whose times are remembered. */
const REMEMBERED = 20;

/** The finished keyframe that shows the editor the design: the nearest, and if possible not the one that is being replaced. */
export const example = computed<Painting | undefined>(() => {
  if (clip.value?.painted?.keyframes?.transparent) return undefined;
  const distance = (one: Painting) => Math.abs((frameOf(one) ?? 0) - restingFrame.value) || Number.MAX_VALUE;
  return trip.value.paintings
    .filter(({ problem }) => !problem)
    .sort((one, other) => distance(one) - distance(other))[0];
});

export function repairAt(index: number): void {
  openTrip();
  seek(index);
  updateTrip({ single: true });
  setTimeout(() => document.querySelector(".options")?.scrollTo(0, 0));
}

/** Editors and the clipboard drop a file's name and metadata. Playback stops, so that the frame stays in view. */
function remember(index: number, of: Source): void {
  const at = timeOf(index, of);
  seek(index);
  updateTrip({
    exported: true,
    savedTimes: [at, ...trip.value.savedTimes.filter(other => other !== at)].slice(0, REMEMBERED),
  });
}

export function FrameStep({ of }: { of: Source }) {
  const index = restingFrame.value,
    at = timeOf(index, of),
    { frameUrl, imageUrl } = backend.keyframes!,
    design = example.value && imageUrl(example.value.image);
  return (
    <div class="frame-pair">
      <div>
        <Thumbnail of={of} frame={index} />
        <span class="badge">{timecode(index, of.rate)}</span>
        <SendImage
          kind="frame"
          url={frameUrl(of, at)}
          name={`frame-${at.toFixed(3)}s.png`}
          onSend={() => remember(index, of)}
        />
      </div>
      {design && (
        <div>
          <img class="thumbnail" src={design} alt="" draggable={false} />
          <SendImage kind="example" url={design} name="example.png" />
        </div>
      )}
    </div>
  );
}

/** The suggested repair. It is shown with the main button, because the end of the panel may be out of view. */
export function NextKeyframe() {
  const next = trip.value.open ? frameOf({ time: clip.value!.painted?.keyframes?.next ?? null }) : null;
  return next === null ? null : (
    <Button class="link next" onClick={() => repairAt(next)}>
      {t("mark_next", { time: timecode(next, source.value!.rate) })}
    </Button>
  );
}

export function SaveFrame({ of }: { of: Source }) {
  const index = frame.value,
    shown = stageOptions.value;
  const hasResult = !shown.painted || within(index, rangeOf(shown, of));
  const link = (text: string, style?: Options) => (
    <a
      class="chip"
      href={backend.keyframes!.frameUrl(of, timeOf(index, of), style)}
      download=""
      onClick={() => remember(index, of)}
    >
      {text}
    </a>
  );
  return (
    <div class="single-frame">
      {!trip.value.paintings.length && <p class="quiet">{t("keyframe_single")}</p>}
      <div class="row">
        {link(t("keyframe_save"))}
        {hasResult && link(t("keyframe_save_stylized"), shown)}
      </div>
    </div>
  );
}
