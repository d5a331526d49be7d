/**
 * The round trip through an image editor: sheets are exported, and what comes back is located and propagated.
 * The work that remains follows from the clip's stored state, so a reload resumes it.
 */
import { batch, computed, signal } from "@preact/signals";
import { sleep, useLatest } from "./async.ts";
import type { Failure, Painting, Progress, Source } from "./backend.ts";
import { openFile } from "./clips.ts";
import { type Key, t } from "./i18n.ts";
import { inspected, stop, togglePlayback } from "./playback.ts";
import {
  backend, type Clip, clip, clips, failure, frame, NEW_TRIP, options, optionsOf, report, revision, type RoundTrip, setOptions, source, timeOf, trimKey, updateClip,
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
/** The clip and range for which the user has asked for sheets. */
const sheetRequest = signal("");
export const uploading = signal<Progress | null>(null);

export const trip = computed(() => (source.value && clip.value!.trip) ?? NEW_TRIP);
export const sheets = computed(() => (source.value && trip.value.sheets?.trim === trimKey(clip.value!) ? trip.value.sheets.list : null));
const subject = computed(() => (source.value ? `${clip.value!.key} ${trimKey(clip.value!)}` : ""));

export function isInRange(time: number | null): boolean {
  const { start, duration } = clip.value!;
  return time === null || (time >= (start ?? 0) && time < (start ?? 0) + (duration ?? Infinity) - 1e-6);
}

/** The value of the option `painted` that the user's choices amount to. */
const wanted = computed(() =>
  trip.value.paintings.filter(({ problem, time }) => !problem && isInRange(time)).map(({ image, time }) => (time === null ? image : `${image}@${time}`)));
const isPropagated = computed(() => {
  const { images = [], propagation = null, trim } = clip.value?.painted ?? {};
  return String(images) === String(wanted.value) && (!images.length || (propagation === trip.value.propagation && (!trim || trim === trimKey(clip.value!))));
});

/** Why a job would not show the keyframes that the user expects, if it wouldn't. */
export const obstacle = computed(() => {
  if (!trip.value.open && !options.value.painted) return null;
  if (uploading.value || trip.value.incoming.length || !isPropagated.value) return "unfinished";
  return wanted.value.length ? null : "missing";
});

export function updateTrip(changes: Partial<RoundTrip>, { key } = clip.value!): void {
  updateClip(key, { trip: { ...tripOf(key), ...changes } });
}
const tripOf = (key: number) => clips.value.find(one => one.key === key)?.trip ?? NEW_TRIP;

/** Opaque keyframes replace the style again; a layer stays over it. */
export function openTrip(): void {
  const { painted } = clip.value!;
  batch(() => {
    updateTrip({ open: true });
    if (painted && !painted.keyframes?.transparent) setOptions({ style: "painted" });
  });
}

export const requestSheets = () => void (sheetRequest.value = subject.value);

/** On the tile, or once a sheet or a frame has left for an editor, images that are dropped or pasted are keyframes. */
export function areKeyframes(files: File[], onTile: boolean): boolean {
  const { open, exported, paintings } = trip.value;
  return (onTile || open || exported || paintings.length > 0) && files.length > 0 && files.every(({ name }) => /\.(png|jpe?g|webp|avif|tiff?|bmp)$/i.test(name));
}

export async function addKeyframes(files: File[]): Promise<void> {
  const target = clip.value!, ids: string[] = [];
  openTrip();
  failure.value = null;
  try {
    for (const file of files) ids.push((await openFile(file, { keyframe: true, onProgress: progress => (uploading.value = progress) })).id);
  } finally {
    updateTrip({ incoming: [...new Set([...tripOf(target.key).incoming, ...ids])] }, target);
    uploading.value = null;
  }
}

/** Lists paintings. One that fits replaces those of its frame, so a second attempt supersedes the first. */
export function addPaintings(added: Painting[]): void {
  const paintings = added.reduce(
    (list, next) => [...list.filter(one => one.image !== next.image && (next.problem || one.time !== next.time)), next], trip.value.paintings);
  updateTrip({ paintings: paintings.toSorted((one, other) => (one.time ?? 0) - (other.time ?? 0)) });
}

export function removePaintings(removed: Painting[]): void {
  inspected.value = null;
  updateTrip({ paintings: trip.value.paintings.filter(one => !removed.includes(one)) });
}

type Work = (target: Clip, signal: AbortSignal, onProgress: (progress: Progress) => void) => Promise<void>;

/** Runs a step if it is due when the clip, its range or `inputs` change. */
function useStep(step: Step, isDue: boolean, work: Work, inputs: unknown[]): void {
  const set = (task?: (typeof tasks.value)[Step]) => void (tasks.value = { ...tasks.value, [step]: task });
  const retry = () => void ((failure.value = null), (attempts.value = { ...attempts.value, [step]: attempts.value[step] + 1 }));
  useLatest(async obsolete => {
    if (!isDue) return set();
    const controller = new AbortController(), { signal } = controller, cancel = () => controller.abort();
    const onProgress = ({ fraction }: Progress) => set({ progress: { fraction: fraction && fraction < 1 ? fraction : null, label: t(LABELS[step]) }, cancel });
    let finished = false, refused = false;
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
    else if (step === "locating" && (refused || signal.aborted)) updateTrip({ incoming: [] }); // an unreadable image would fail again with every later one
    else set({ retry });
  }, [subject.value, attempts.value[step], ...inputs]);
}

const makeSheets: Work = async (target, signal, onProgress) => {
  const list = await backend.keyframes!.sheets(target.source!, target, signal, onProgress);
  if (!signal.aborted) updateTrip({ sheets: { trim: trimKey(target), list } }, target);
};

const locate: Work = async (target, signal, onProgress) => {
  const { incoming, savedTimes } = target.trip!;
  const found = await backend.keyframes!.locate(target.source!, target, incoming, savedTimes.filter(isInRange), signal, onProgress);
  if (!signal.aborted) batch(() => (addPaintings(found), updateTrip({ incoming: [] })));
};

/** Shows the clip in motion as soon as the seconds in view are done. */
const propagate: Work = async (target, signal, onProgress) => {
  const { key } = target, of = target.source!, next = { images: wanted.value, propagation: trip.value.propagation, trim: trimKey(target) };
  if (!next.images.length) return updateClip(key, { painted: undefined });
  const request = optionsOf({ ...target, painted: { ...next, active: true } });
  let started = false;
  await backend.keyframes!.propagate(of, timeOf(frame.value, of), request, signal, ({ keyframes, notes, done, ...progress }) => {
    onProgress(progress);
    if (!keyframes || (started && !done)) return;
    const before = clip.value!.painted, sameKind = before && Boolean(before.keyframes?.transparent) === Boolean(keyframes.transparent);
    const result = done ? { keyframes, notes } : { keyframes: { ...keyframes, next: null }, partial: true }; // advice about a part would mislead
    updateClip(key, { painted: { ...next, ...result, active: sameKind ? before.active : !keyframes.transparent } });
    revision.value++;
    if (!started && !inspected.value) stop(), togglePlayback();
    started = true;
  });
};

export const rangeSeconds = ({ start, duration }: Clip, { frames, rate }: Source) => duration ?? frames / rate - (start ?? 0);

/** Does the outstanding work of the video in view, also while the panel is closed. */
export function RoundTripTasks() {
  const current = clip.value, { open, incoming, paintings, propagation } = trip.value;
  const isFresh = open && !paintings.length && !incoming.length && rangeSeconds(current!, source.value!) <= SHORT_RANGE_S;
  const needsSheets = open && !sheets.value && (isFresh || sheetRequest.value === subject.value);
  const inUse = Boolean(source.value && (!current!.painted || options.value.painted));
  useStep("sheets", needsSheets, makeSheets, [needsSheets]);
  useStep("locating", incoming.length > 0, locate, [incoming]);
  useStep("propagating", inUse && (!isPropagated.value || Boolean(current!.painted?.partial)), propagate, [inUse, wanted.value, propagation]);
  return null;
}
