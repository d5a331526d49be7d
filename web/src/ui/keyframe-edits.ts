/** Changes to a clip's list of keyframes. */
import { batch } from "@preact/signals";
import type { Painting } from "./backend.ts";
import { inspected, within } from "./playback.ts";
import { frame, type KeyframeChange, options, rangeOf, source, timeOf, trip, updateTrip } from "./state.ts";

export const frameOf = ({ time }: Pick<Painting, "time">) =>
  time === null ? null : Math.round(time * source.value!.rate);

/** One that fits replaces those of its frame, so a second attempt supersedes the first. */
export function addPaintings(added: Painting[], kind: KeyframeChange["kind"] = "added"): void {
  const before = trip.value.paintings;
  const replaces = (next: Painting, old: Painting) =>
    old.image === next.image || (!next.problem && frameOf(old) === frameOf(next));
  const after = added.reduce((list, next) => [...list.filter(old => !replaces(next, old)), next], before);
  const replaced = before.filter(old => !old.problem && !after.some(({ image }) => image === old.image)).length;
  setPaintings(
    after.toSorted((one, other) => (one.time ?? 0) - (other.time ?? 0)),
    replaced ? "replaced" : kind,
    replaced || added.length,
  );
}

export const removePaintings = (removed: Painting[]) =>
  setPaintings(
    trip.value.paintings.filter(one => !removed.includes(one)),
    "removed",
    removed.length,
  );

/** The user's choice of a frame holds even if the image doesn't fit it. */
export function movePainting(painting: Painting, index: number): void {
  if (index !== frameOf(painting))
    addPaintings([{ image: painting.image, time: timeOf(index, source.value!), problem: null }], "moved");
}

/** The next frame of the trimmed range in a direction. Those of other keyframes are passed over, because a move would replace them. */
export function findFreeFrame(painting: Painting, from: number, by: number): number {
  let to = from + by;
  while (trip.value.paintings.some(one => one !== painting && frameOf(one) === to)) to += by;
  return within(to, rangeOf(options.value, source.value!)) ? to : from;
}

export function setPaintings(paintings: Painting[], kind: KeyframeChange["kind"], n: number): void {
  const identify = (list: Painting[]) => String(list.map(({ image, time, problem }) => [image, time, problem]));
  if (identify(paintings) !== identify(trip.value.paintings)) showPaintings(paintings, { kind, n });
}

/** A comparison on the stage goes on with the keyframe that has come to its frame. Otherwise, it gives way to the new preview. */
export function showPaintings(paintings: Painting[], lastChange?: KeyframeChange): void {
  const arrived = paintings.find(one => frameOf(one) === frame.value && !trip.value.paintings.includes(one));
  batch(() => {
    inspected.value &&= arrived?.image ?? null;
    updateTrip({ paintings, lastChange });
  });
}
