/** The stage: a still, a motion preview, a running job, a result or the camera, whichever `view` says. */
import { signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { sleep, useLatest } from "./async.ts";
import type { Job, MotionPreview, Note, Options, Source, StillSize, Track } from "./backend.ts";
import { Viewfinder } from "./camera.tsx";
import { Button, draw, progressText } from "./controls.tsx";
import { FacePicker } from "./faces.tsx";
import { percent, styleName, t } from "./i18n.ts";
import { outcome } from "./object-edits.ts";
import { ObjectPicker } from "./object-picker.tsx";
import { withKnownObjects } from "./object-tracking.tsx";
import { inspected, motion, picking, playedJob, stop, view, within, zoomed } from "./playback.ts";
import { Player } from "./player.tsx";
import { untilOptionsChange } from "./shots.tsx";
import {
  backend,
  type Clip,
  clip,
  compared,
  DEFAULTS,
  failure,
  frame,
  inheritedRecognition,
  isBusy,
  job,
  playing,
  previewOptions,
  rangeOf,
  resolved,
  revision,
  source,
  stageOptions,
  timeOf,
  trip,
} from "./state.ts";
import { rendering, reveal, revealed, show, showBothSides, shown, Wipe, zoomStyle } from "./wipe.tsx";

/** Milliseconds without a change after which the draft of a still is replaced. */
const SETTLE_MS = 120;
/** Milliseconds between checks while the analysis of a shot gives way to a job or a motion preview. */
const PAUSE_MS = 500;
/** Frames of a motion preview that are fetched before they are due. */
const PREFETCH = 8;

/** What the engine says about the still, such as that it has no sky. */
export const notes = signal<Note[]>([]);
/** The left side of a motion preview, and whether it can be switched. */
const leftTrack = signal<Track>("source"),
  canSwitch = signal(false);

export const styleLabel = ({ style, strength }: Options) => `${styleName(style)} ${percent(strength)}`;

export function Stage() {
  const now = view.value,
    current = source.value;
  const aligned = trip.value.paintings.find(({ image }) => image === inspected.value)?.aligned;
  const picker = current && !playing.value && picking.value;
  const labels =
    now === "motion"
      ? [<TrackSwitch />, t("after")]
      : now === "still" && compared.value
        ? [compared.value.name, styleLabel(previewOptions.value)]
        : [t("before"), t(now === "keyframe" ? "keyframe" : "after")];
  return (
    <div class="stage" data-zoomed={zoomed.value} style={zoomed.value ? zoomStyle() : undefined}>
      {now === "result" && <Player key={playedJob.value!.id} job={playedJob.value!} source={current!} />}
      <Wipe labels={labels} />
      {(now === "opening" || (now === "still" && shown.value?.of !== current!.id)) && (
        <LocalCopy key={clip.value!.key} clip={clip.value!} />
      )}
      {now === "camera" && <Viewfinder />}
      {now === "still" && (hasPreview(clip.value!) ? <Still source={current!} /> : <SourceFrame source={current!} />)}
      {now === "keyframe" && (
        <SourceFrame source={current!} overlay={backend.keyframes!.imageUrl(aligned ?? inspected.value!)} />
      )}
      {now === "live" && <Live latest={job.value!.latest!} source={current!} />}
      {picker === "faces" && resolved(stageOptions.value).faces === "anime" && (
        <FacePicker key={current!.id} source={current!} />
      )}
      {picker === "objects" && <ObjectPicker of={current!} />}
      {motion.value && <Motion key={motion.value.first} first={motion.value.first} source={current!} />}
    </div>
  );
}

/** Keyframes have no preview before they are propagated, or outside the trimmed range. */
const hasPreview = (one: Clip) =>
  stageOptions.value.painted ? within(frame.value, rangeOf(one, one.source!)) : !one.trip?.open;

/** The frame as filmed. `overlay` is the URL of a keyframe, which covers it to the right of the divider. */
function SourceFrame({ source: of, overlay }: { source: Source; overlay?: string }) {
  const at = timeOf(frame.value, of),
    mounted = useRef(true);
  useLayoutEffect(() => () => void (mounted.current = false), []);
  useLatest(async () => {
    const { image } = await backend.still(of, at, null, zoomed.value ? "full" : "screen"),
      canvas = document.createElement("canvas");
    draw(canvas, image);
    if (overlay) {
      const painting = Object.assign(new Image(), { src: overlay });
      await painting.decode();
      Object.assign(canvas.getContext("2d")!, { globalCompositeOperation: "source-over" }).drawImage(
        painting,
        0,
        0,
        image.width,
        image.height,
      );
    }
    if (mounted.current && source.value === of) show(view.value, canvas, overlay ? image : undefined);
    image.close();
  }, [of.id, at, overlay, zoomed.value]);
  return null;
}

/** Until there is a preview, the browser shows what it can of it. */
function LocalCopy({ clip: { file, title, error, progress, source: opened } }: { clip: Clip }) {
  // Never revoked: a video that has left the page may still ask for it, and it holds no more than the file's handle.
  const url = useMemo(() => (file?.size ? URL.createObjectURL(file) : ""), []);
  if (error) return null;
  return (
    <>
      {url &&
        (file!.type.startsWith("image") ? (
          <img class="local" src={url} alt={title} />
        ) : (
          <video class="local" src={`${url}#t=0.1`} muted playsInline />
        ))}
      {!opened && (
        <p class="badge status" role="status">
          {progress ? progressText(progress) : t("opening")}
        </p>
      )}
    </>
  );
}

/**
 * After the first image of a source, a draft comes first, so that scrubbing and sliders respond at once.
 * The last one is requested again until the back end has analysed the shot up to its frame.
 */
function Still({ source: of }: { source: Source }) {
  const at = timeOf(frame.value, of),
    right = withKnownObjects(stageOptions.value),
    left = compared.value && { ...DEFAULTS, ...compared.value.options, face_recognition: inheritedRecognition.value };
  const wanted = JSON.stringify([of.id, at, left, right, revision.value]);
  const leadIn = useSignal(1),
    drawn = useSignal(""),
    error = useRef<unknown>(null);
  useLatest(
    async signal => {
      async function render(size: StillSize, patient = false) {
        const [after, before] = await Promise.all(
          [right, left].map(options => backend.still(of, at, options, size, patient)),
        );
        if (view.value === "still" && source.value === of && hasPreview(clip.value!)) {
          show("still", after.image, before.image);
          if (!revealed.has(of.id)) reveal(of);
          [notes.value, drawn.value] = [after.notes ?? [], wanted];
        }
        for (const { image } of [after, before]) image.close();
        if (size !== "draft") leadIn.value = Math.min(after.leadIn ?? 1, before.leadIn ?? 1);
      }
      const size = zoomed.value ? "full" : "screen";
      rendering.value++;
      try {
        if (!zoomed.value && revealed.has(of.id)) await render("draft").then(() => sleep(SETTLE_MS));
        if (!signal.aborted) await render(size);
        if (failure.value === error.current) failure.value = null; // another frame has no such fault
      } catch (caught) {
        throw (error.current = caught);
      } finally {
        rendering.value--;
      }
      while (leadIn.value < 1 && !signal.aborted)
        await (isBusy(job.value) || motion.value ? sleep(PAUSE_MS, signal) : render(size, true));
    },
    [wanted, zoomed.value],
  );
  useLayoutEffect(() => () => void (notes.value = []), []);
  if (motion.value) return null;
  if (drawn.value !== wanted && shown.value?.of === of.id)
    return (
      <p class="badge status slow stale">
        {t("preview_stale")}
        {rendering.value > 0 && ` · ${t("stylizing")}`}
      </p>
    );
  if (leadIn.value < 1)
    return (
      <p class="badge status" role="status">
        {t("provisional")} · {percent(leadIn.value)}
      </p>
    );
  if (right.object?.length !== stageOptions.value.object?.length && !outcome.value?.error)
    return <p class="badge status">{t("objects_missing")}</p>;
  return rendering.value ? <p class="badge status slow">{t("stylizing")}</p> : null;
}

function Live({
  latest: { at, image },
  source: { rate, frames },
}: {
  latest: NonNullable<Job["latest"]>;
  source: Source;
}) {
  useLayoutEffect(() => {
    show("live", image);
    frame.value = Math.min(frames - 1, Math.round(at * rate));
  }, [image]);
  return null;
}

/** Plays what there is of a few seconds, while the rest is rendered. Both sides are always of the same frame. */
function Motion({ source: of, first }: { source: Source; first: number }) {
  const preview = useSignal<MotionPreview | null>(null),
    unfinished = useSignal(true),
    due = useRef(0);
  const files = useMemo(() => new Map<string, Promise<Blob>>(), []); // compressed: five decoded seconds would fill the memory
  useLatest(async signal => {
    [leftTrack.value, canSwitch.value] = ["source", false];
    await backend.preview!(
      of,
      timeOf(first, of),
      untilOptionsChange(stageOptions.value, of),
      update => {
        if (!signal.aborted)
          [preview.value, canSwitch.value, motion.value] = [
            update,
            update.ready.without > 0,
            { first, count: update.ready.with },
          ];
      },
      signal,
    ).catch(error => {
      if (!signal.aborted) setTimeout(stop);
      throw error;
    });
    unfinished.value = false;
  }, []);

  const tracks: Track[] = ["with", leftTrack.value];
  const count = () => Math.min(...tracks.map(track => preview.value?.ready[track] ?? 0));
  function file(track: Track, index: number) {
    const key = `${track}/${index}`;
    if (!files.has(key))
      files
        .set(key, preview.value!.frame(track, index))
        .get(key)!
        .catch(() => files.delete(key));
    return files.get(key)!;
  }
  useLatest(
    async signal => {
      const index = frame.value - first;
      if (!count()) return;
      if (index >= count()) return void (frame.value = first + count() - 1);
      const images = await Promise.all(tracks.map(track => file(track, index).then(createImageBitmap))).catch(() => []); // a lost frame is skipped
      if (images.length && view.value === "motion") show("motion", images[0], images[1]);
      for (const image of images) image.close();
      for (let next = index + 1; next < Math.min(index + PREFETCH, count()); next++)
        tracks.forEach(track => file(track, next));
      if (!playing.value) return;
      due.current = Math.max(due.current + 1000 / of.rate, performance.now() - 1000 / of.rate);
      await sleep(due.current - performance.now());
      if (!signal.aborted) frame.value = first + ((index + 1) % count());
    },
    [frame.value, playing.value, tracks, Math.min(2, count())],
  );
  const progress =
    unfinished.value && preview.value?.fraction !== 1 && (preview.value ? progressText(preview.value) : t("stylizing"));
  const status = [preview.value?.provisional && t("provisional"), progress].filter(Boolean).join(" · ");
  return status ? (
    <p class="badge status" role="status">
      {status}
    </p>
  ) : null;
}

function TrackSwitch() {
  const isSource = leftTrack.value === "source";
  return (
    <Button
      class=""
      title={t("switch_left")}
      disabled={!canSwitch.value}
      onClick={() => ((leftTrack.value = isSource ? "without" : "source"), showBothSides())}
    >
      {t(isSource ? "before" : "frame_by_frame")}
    </Button>
  );
}

/** Width divided by height of what the stage shows. */
export function aspectRatio(): number {
  const { width, height } = shown.value ?? source.value ?? { width: 16, height: 9 };
  return width / height;
}
