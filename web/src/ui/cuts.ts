/** The cuts of each source, which are searched a few seconds at a time, and the shots between them. */
import { signal } from "@preact/signals";
import type { ShotOptions, Source } from "./backend.ts";
import { frameFrom, positionOf } from "./i18n.ts";

/** Seconds of video that one request searches: every frame has to be decoded. */
export const CHUNK_S = 5;

/** The frames from `first` up to, but without, `end`. Until its `unsearched` chunks are searched, it may be several shots. */
export type Shot = { number: number; first: number; end: number; unsearched: number[] };

/** By source and by chunk: the frames that begin a shot. */
const found = signal<Record<string, Record<number, number[]>>>({});

export function addCuts({ id, rate }: Source, chunk: number, times: number[]): void {
  found.value = { ...found.value, [id]: { ...found.value[id], [chunk]: times.map(time => Math.round(time * rate)) } };
}

/** The chunk that decides whether a frame begins a shot. A chunk includes its end, but not its start. */
export const chunkOf = (index: number, { rate }: Source) => Math.ceil(index / rate / CHUNK_S) - 1;

/** The frame at which an entry cuts, or else a frame of the shot that contains its time. */
export const frameAt = ({ at, cut }: ShotOptions, { rate }: Source) =>
  cut ? frameFrom(at, rate) : Math.floor(positionOf(at, rate));

/** The shots that are known so far. They cover the whole source. */
export function listShots(of: Source, entries: ShotOptions[]): Shot[] {
  const chunks = found.value[of.id] ?? {},
    [added, removed] = [true, false].map(kind =>
      entries.filter(({ cut }) => cut === kind).map(entry => frameAt(entry, of)),
    );
  const detected = Object.values(chunks)
    .flat()
    .filter(index => !removed.includes(index));
  const firsts = [...new Set([0, ...detected, ...added])]
    .filter(index => index < of.frames)
    .sort((one, other) => one - other);
  return firsts.map((first, index) => {
    const end = firsts[index + 1] ?? of.frames,
      from = chunkOf(first + 1, of),
      to = chunkOf(end - 1, of);
    const spanned = Array.from({ length: Math.max(0, to - from + 1) }, (_, step) => from + step);
    return { number: index + 1, first, end, unsearched: spanned.filter(chunk => !chunks[chunk]) };
  });
}

export const shotAt = (shots: Shot[], index: number) => shots.find(({ end }) => index < end);

const onlyRemovesCut = ({ at, cut, ...options }: ShotOptions) => cut === false && !Object.keys(options).length;

/** The entry of a shot, as soon as it is certain to be a single one. */
export const entryOf = (shot: Shot | undefined, entries: ShotOptions[], of: Source) =>
  shot?.unsearched.length === 0
    ? entries.find(entry => !onlyRemovesCut(entry) && shot.first <= frameAt(entry, of) && frameAt(entry, of) < shot.end)
    : undefined;
