/** Following the objects through the video, one at a time, and the bars on the timeline that show where they are. */
import { computed, signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Failure, Followed, Options, Progress, Source } from "./backend.ts";
import { frameOf, type Listed, objects, outcome, selected, shotOf } from "./object-edits.ts";
import { obstacle } from "./object-picker.tsx";
import { picking, within } from "./playback.ts";
import { formatSelection, parseObject } from "./selections.ts";
import { backend, frame, isBusy, job, options, rangeOf, source, trimTo } from "./state.ts";

/** Milliseconds without a change after which following begins. In the panel, the user may still be refining a selection. */
const SETTLE_MS = { refining: 2000, otherwise: 400 };

/** Frames from the first up to, but without, the second. */
type Range = number[];
/** `covered` is followed so far, and `found` lies within it. Once `stopped`, only the user starts it again. */
type Tracking = { covered: Range; found: Range[]; stopped?: boolean; error?: Failure };
const UNFOLLOWED: Tracking = { covered: [0, 0], found: [] };

/** By source and selection. */
const trackings = signal<Record<string, Tracking>>({});
/** Of the object that is being followed. */
export const progress = signal<Progress | null>(null);

const keyOf = ({ id }: Listed) => `${source.value!.id} ${id}`;
export const trackingOf = (one: Listed) => trackings.value[keyOf(one)] ?? UNFOLLOWED;

function update(key: string, changes: Partial<Tracking>): void {
  trackings.value = { ...trackings.value, [key]: { ...UNFOLLOWED, ...trackings.value[key], ...changes } };
}

const overlap = (one: Range, other: Range) => [Math.max(one[0], other[0]), Math.min(one[1], other[1])];

/** The frames of the result to which an object applies. It is empty until the cuts of the object's shot are known. */
function rangeFor(one: Listed): Range {
  const trimmed = rangeOf(options.value, source.value!),
    { first = 0, end = 0 } = shotOf(one) ?? {};
  return one.inShot ? overlap(trimmed, [first, end]) : trimmed;
}

/** Those of them in which it has been found. */
export const foundFrames = (one: Listed) =>
  trackingOf(one)
    .found.map(range => overlap(range, rangeFor(one)))
    .filter(([first, end]) => first < end);

export function isFollowed(one: Listed): boolean {
  const [first, end] = rangeFor(one),
    { covered } = trackingOf(one);
  return first >= end || (within(first, covered) && within(end - 1, covered));
}

const isRefused = ({ id }: Listed) => Boolean(obstacle.value || (outcome.value?.id === id && outcome.value.error));
const waiting = computed(() =>
  objects.value.filter(one => !isFollowed(one) && !trackingOf(one).stopped && !isRefused(one)),
);

export const cancelFollowing = () => waiting.value.forEach(one => update(keyOf(one), { stopped: true }));
export const followAgain = (one: Listed) => update(keyOf(one), { stopped: false, error: undefined });

/** The options without the objects whose place at the playhead isn't known yet, so that a still waits for none. */
export function withKnownObjects(values: Options): Options {
  const isKnown = (one: Listed) =>
    !isRefused(one) && (frameOf(one) === frame.value || within(frame.value, trackingOf(one).covered));
  const ids = objects.value.filter(isKnown).map(({ id }) => id),
    known = values.object?.filter(value => ids.includes(formatSelection(parseObject(value).selection)));
  return { ...values, object: known?.length ? known : null };
}

async function follow(of: Source, one: Listed, range: Range, signal: AbortSignal): Promise<void> {
  const key = keyOf(one),
    toFrames = (span: number[]) => span.map(time => Math.round(time * of.rate));
  function onUpdate({ covered, spans, ...now }: Followed) {
    if (signal.aborted) return;
    progress.value = now;
    if (covered) update(key, { covered: toFrames(covered), found: spans.map(toFrames) });
  }
  try {
    const isDone = await backend.objects!.follow(of, one.id, trimTo(range[0], range[1], of), signal, onUpdate);
    if (!signal.aborted) update(key, isDone ? { covered: range } : { stopped: true });
  } catch (error) {
    if (!signal.aborted) update(key, { stopped: true, error: error as Failure });
  }
}

/** A job follows its objects itself, so this waits for it. */
export function ObjectTracking({ of }: { of: Source }) {
  const next = isBusy(job.value) ? undefined : (waiting.value.find(one => one === selected.value) ?? waiting.value[0]),
    task = next && [next.id, rangeFor(next)];
  useLayoutEffect(() => {
    progress.value = next ? { fraction: null } : null;
    return () => void (progress.value = null);
  }, [String(task)]);
  useLatest(
    async signal => next && follow(of, next, rangeFor(next), signal),
    [task],
    SETTLE_MS[picking.value === "objects" ? "refining" : "otherwise"],
  );
  return null;
}

/** Bars over the filmstrip: where the selected object is, or else any of them, and the progress of following. */
export function ObjectSpans({ of: { frames } }: { of: Source }) {
  const shown = picking.value === "objects" && selected.value ? [selected.value] : objects.value;
  return (
    <>
      {shown.flatMap(foundFrames).map(([first, end]) => (
        <i class="found" style={`left:${(100 * first) / frames}%;width:${(100 * (end - first)) / frames}%`} />
      ))}
      {progress.value && <i class="following" style={`--done:${100 * (progress.value.fraction ?? 0)}%`} />}
    </>
  );
}
