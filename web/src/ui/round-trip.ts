/**
 * The round trip through an image editor: sheets are exported, and what comes back is located and propagated.
 * The work that remains follows from the clip's stored state, so a reload resumes it.
 */
import { batch, computed, signal } from "@preact/signals";
import { sleep, useLatest } from "./async.ts";
import type { Failure, Progress, Source } from "./backend.ts";
import { openFile } from "./clips.ts";
import { withoutUndo } from "./history.ts";
import { clock, type Key, localError, t } from "./i18n.ts";
import { addPaintings, frameOf } from "./keyframe-edits.ts";
import { inspected, stop, togglePlayback } from "./playback.ts";
import {
  backend,
  type Clip,
  clip,
  failure,
  frame,
  options,
  optionsOf,
  report,
  revision,
  setOptions,
  source,
  timeOf,
  trimKey,
  trip,
  tripOf,
  updateClip,
  updateTrip,
} from "./state.ts";

/** Seconds up to which sheets are made without being asked for. */
export const SHORT_RANGE_S = 30;
/** Milliseconds that work waits for further changes, as while a trim handle is dragged. */
const SETTLE_MS = 500;

export type Step = "sheets" | "locating" | "propagating";
const LABELS: Record<Step, Key> = { sheets: "sheet_making", locating: "keyframe_locating", propagating: "propagating" };
/** The steps that run for the clip in view. One that failed or was cancelled has `retry` instead. */
export const tasks = signal<Partial<Record<Step, { progress?: Progress; cancel?(): void; retry?(): void }>>>({});
const attempts = signal({ sheets: 0, locating: 0, propagating: 0 });
/** The clip and range for which the user has asked for sheets, and the number of panels. */
const sheetRequest = signal<{ subject: string; count?: number } | null>(null);
export const uploading = signal<Progress | null>(null);

export const sheets = computed(() =>
  source.value && trip.value.sheets?.trim === trimKey(clip.value!) ? trip.value.sheets.list : null,
);
const subject = computed(() => (source.value ? `${clip.value!.key} ${trimKey(clip.value!)}` : ""));

export function isInRange(time: number | null): boolean {
  const { start, duration } = clip.value!;
  return time === null || (time >= (start ?? 0) && time < (start ?? 0) + (duration ?? Infinity) - 1e-6);
}

/** The value of the option `painted` that the user's choices amount to. */
const wanted = computed(() =>
  trip.value.paintings
    .filter(({ problem, time }) => !problem && isInRange(time))
    .map(({ image, time }) => (time === null ? image : `${image}@${time}`)),
);
const isPropagated = computed(() => {
  const { images = [], propagation = null, trim } = clip.value?.painted ?? {};
  return (
    String(images) === String(wanted.value) &&
    (!images.length || (propagation === trip.value.propagation && (!trim || trim === trimKey(clip.value!))))
  );
});

/** Why a job would not show the keyframes that the user expects, if it wouldn't. */
export const obstacle = computed(() => {
  if (!trip.value.open && !options.value.painted) return null;
  if (uploading.value || trip.value.incoming.length || !isPropagated.value) return "unfinished";
  return wanted.value.length ? null : "missing";
});

/** Opaque keyframes replace the style again; a layer stays over it. */
export function openTrip(): void {
  const { painted } = clip.value!;
  batch(() => {
    updateTrip({ open: true });
    if (painted && !painted.keyframes?.transparent) setOptions({ style: "painted" });
  });
}

export function requestSheets(count?: number): void {
  batch(() => ((sheetRequest.value = { subject: subject.value, count }), updateTrip({ sheets: undefined })));
}
const requested = computed(() => (sheetRequest.value?.subject === subject.value ? sheetRequest.value : null));

/** On the tile, or once a sheet or a frame has left for an editor, images that are dropped or pasted are keyframes. */
export function areKeyframes(files: File[], onTile: boolean): boolean {
  const { open, exported, paintings } = trip.value;
  return (
    (onTile || open || exported || paintings.length > 0) &&
    files.length > 0 &&
    files.every(({ name }) => /\.(png|jpe?g|webp|avif|tiff?|bmp)$/i.test(name))
  );
}

export async function addKeyframes(files: File[]): Promise<void> {
  const target = clip.value!,
    ids: string[] = [];
  openTrip();
  failure.value = null;
  try {
    for (const file of files)
      ids.push((await openFile(file, { keyframe: true, onProgress: progress => (uploading.value = progress) })).id);
  } finally {
    updateTrip({ incoming: [...new Set([...tripOf(target.key).incoming, ...ids])] }, target);
    uploading.value = null;
  }
}

type Work = (target: Clip, signal: AbortSignal, onProgress: (progress: Progress) => void) => Promise<void>;

/** Runs a step if it is due when the clip, its range or `inputs` change. */
function useStep(step: Step, isDue: boolean, work: Work, inputs: unknown[]): void {
  const set = (task?: (typeof tasks.value)[Step]) => void (tasks.value = { ...tasks.value, [step]: task });
  const retry = () =>
    void ((failure.value = null), (attempts.value = { ...attempts.value, [step]: attempts.value[step] + 1 }));
  useLatest(
    async obsolete => {
      if (!isDue) return set();
      const controller = new AbortController(),
        { signal } = controller,
        cancel = () => controller.abort();
      function onProgress({ fraction, secondsLeft }: Progress) {
        const left =
          step === "propagating" && secondsLeft ? ` · ${t("time_left", { time: clock(Math.ceil(secondsLeft)) })}` : "";
        set({
          progress: { fraction: fraction && fraction < 1 ? fraction : null, label: t(LABELS[step]) + left },
          cancel,
        });
      }
      let finished = false,
        refused = false;
      obsolete.addEventListener("abort", cancel);
      onProgress({ fraction: null });
      try {
        await sleep(step === "locating" ? 0 : SETTLE_MS, signal);
        if (!signal.aborted) await work(clip.value!, signal, onProgress);
        finished = !signal.aborted;
      } catch (error) {
        refused = Boolean((error as Failure).status);
        if (!signal.aborted) report(error);
      }
      if (finished || obsolete.aborted) set();
      else if (step === "locating" && (refused || signal.aborted))
        (set(), updateTrip({ incoming: [] })); // an unreadable image would fail again with every later one
      else set({ retry });
    },
    [subject.value, attempts.value[step], ...inputs],
  );
}

const makeSheets: Work = async (target, signal, onProgress) => {
  const made = await backend.keyframes!.sheets(target.source!, target, requested.value?.count, signal, onProgress);
  if (!signal.aborted) updateTrip({ sheets: { trim: trimKey(target), ...made } }, target);
};

/** A single image belongs to the frame that was saved last, or to an earlier one that still has no keyframe. */
const locate: Work = async (target, signal, onProgress) => {
  const { incoming, savedTimes, paintings } = target.trip!,
    likely = savedTimes.filter(isInRange);
  const saved = likely.filter(
    (time, index) => !index || !paintings.some(one => !one.problem && frameOf(one) === frameOf({ time })),
  );
  const found = await backend.keyframes!.locate(
    target.source!,
    target,
    incoming,
    { saved, likely },
    signal,
    onProgress,
  );
  if (signal.aborted) return;
  batch(() => {
    if (found.every(({ problem }) => problem === "unpainted")) report(localError(t("keyframe_not_redrawn")));
    else addPaintings(found);
    updateTrip({ incoming: [] });
  });
};

/** The keyframes that were moved, and have yet to be fitted to their new frames for the comparison. */
const unaligned = computed(() =>
  trip.value.paintings
    .filter(({ aligned, time }) => !aligned && time !== null)
    .map(({ image, time }) => `${image}@${time}`),
);

const realign: Work = async (target, signal, onProgress) => {
  await sleep(SETTLE_MS, signal);
  const found = signal.aborted
    ? []
    : await backend.keyframes!.locate(target.source!, target, unaligned.value, {}, signal, onProgress);
  const paintings = trip.value.paintings.map(one => ({
    ...one,
    aligned: one.aligned ?? found.find(({ image }) => image === one.image)?.aligned,
  }));
  if (!signal.aborted) withoutUndo(() => updateTrip({ paintings }));
};

/** Shows the clip in motion as soon as the seconds in view are done. */
const propagate: Work = async (target, signal, onProgress) => {
  const { key } = target,
    of = target.source!,
    next = { images: wanted.value, propagation: trip.value.propagation, trim: trimKey(target) };
  if (!next.images.length) return withoutUndo(() => updateClip(key, { painted: undefined }));
  const request = optionsOf({ ...target, painted: { ...next, active: true } });
  let started = false;
  await backend.keyframes!.propagate(
    of,
    timeOf(frame.value, of),
    request,
    signal,
    ({ keyframes, notes, done, ...progress }) => {
      onProgress(progress);
      if (!keyframes || (started && !done)) return;
      const before = clip.value!.painted,
        sameKind = before && Boolean(before.keyframes?.transparent) === Boolean(keyframes.transparent);
      const result = done ? { keyframes, notes } : { keyframes: { ...keyframes, next: null }, partial: true }; // advice about a part would mislead
      const active = sameKind ? before.active : !keyframes.transparent;
      withoutUndo(() => updateClip(key, { painted: { ...next, ...result, active } }));
      revision.value++;
      if (!started && !inspected.value) (stop(), togglePlayback());
      started = true;
    },
  );
};

export const rangeSeconds = ({ start, duration }: Clip, { frames, rate }: Source) =>
  duration ?? frames / rate - (start ?? 0);

/** Does the outstanding work of the video in view, also while the panel is closed. */
export function RoundTripTasks() {
  const current = clip.value,
    { open, incoming, paintings, propagation } = trip.value;
  const isFresh =
    open && !paintings.length && !incoming.length && rangeSeconds(current!, source.value!) <= SHORT_RANGE_S;
  const needsSheets = open && !sheets.value && (isFresh || requested.value !== null);
  const inUse = Boolean(source.value && (!current!.painted || options.value.painted));
  useStep("sheets", needsSheets, makeSheets, [needsSheets]);
  useStep(
    "locating",
    incoming.length > 0 || (open && unaligned.value.length > 0),
    incoming.length ? locate : realign,
    incoming.length ? incoming : [open, unaligned.value],
  );
  useStep("propagating", inUse && (!isPropagated.value || Boolean(current!.painted?.partial)), propagate, [
    inUse,
    wanted.value,
    propagation,
  ]);
  return null;
}
