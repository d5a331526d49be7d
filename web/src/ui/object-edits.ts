/** The objects of the clip in view, which its options and those of its shots hold, and the changes to them. */
import { batch, computed, signal } from "@preact/signals";
import type { Failure, ShotOptions } from "./backend.ts";
import { entryOf, shotAt } from "./cuts.ts";
import { frameFrom } from "./i18n.ts";
import { movePlayhead, picking } from "./playback.ts";
import {
  centreOf,
  formatObject,
  formatSelection,
  type Mark,
  parseObject,
  type Selection,
  type Thing,
} from "./selections.ts";
import { timeForEntry, toShotsOption } from "./shots.tsx";
import {
  clip,
  editsShot,
  frame,
  selectedObject,
  setOptions,
  shotEntries,
  shots,
  source,
  takesShots,
  timeOf,
} from "./state.ts";

/** `id` is the text of its selection. With `inShot`, it applies only to the shot in which it was selected. */
export type Listed = Thing & { id: string; inShot: boolean };
/** "pick" and "box" refine the selection only within it, and elsewhere begin a new object. */
export type Tool = "pick" | "add" | "subtract" | "box";

/** Fractions of the frame within which a click replaces an earlier one, as the second of a double click does. */
const SAME_POINT = 0.01;

const list = (values: string[] | null | undefined, inShot: boolean): Listed[] =>
  (values ?? []).map(value => parseObject(value)).map(one => ({ ...one, id: formatSelection(one.selection), inShot }));

/** In the order of their frames and places, which no choice of the panel changes. */
export const objects = computed(() =>
  [
    ...list(source.value && clip.value!.object, false),
    ...shotEntries.value.flatMap(one => list(one.object, true)),
  ].sort(({ selection: one }, { selection: other }) => one.at - other.at || one.marks[0].x - other.marks[0].x),
);
/** The object that the panel edits. */
export const selected = computed(() => objects.value.find(({ id }) => id === selectedObject.value));
/** The object that a click can refine: the selected one, while its frame is in view. Elsewhere, a click begins a new one. */
export const refined = computed(() =>
  selected.value && frameOf(selected.value) === frame.value ? selected.value : undefined,
);
export const tool = signal<Tool>("pick");
picking.subscribe(() => (tool.value = "pick"));
/** What became of the last selection that was sent. */
export const outcome = signal<{ id: string; matte?: ImageData; error?: Failure } | null>(null);

source.subscribe(() => picking.peek() === "objects" && (picking.value = null));

export const frameOf = ({ selection }: Thing) =>
  Math.min(frameFrom(selection.at, source.value!.rate), source.value!.frames - 1);

/** The shot in which an object was selected, as soon as its cuts are known. */
export function shotOf(one: Thing) {
  const shot = takesShots.value ? shotAt(shots.value, frameOf(one)) : undefined;
  return shot?.unsearched.length === 0 ? shot : undefined;
}

export function select(one?: Listed): void {
  batch(() => {
    [selectedObject.value, tool.value] = [one?.id ?? null, "pick"];
    if (one) movePlayhead(frameOf(one));
  });
}

/** The values of an option, with `next` in place of those that have one of these selections. */
function replace(values: string[] | null | undefined, ids: (string | undefined)[], next?: Thing): string[] | null {
  const isReplaced = list(values, false).map(({ id }) => ids.includes(id)),
    others = (values ?? []).filter((_, index) => !isReplaced[index]);
  const index = isReplaced.includes(true) ? isReplaced.indexOf(true) : others.length, // a later object covers an earlier one
    all = next ? others.toSpliced(index, 0, formatObject(next)) : others;
  return all.length ? all : null;
}

/** The entry that holds an object, even while its cuts are unknown. */
export const entryWith = (one?: Listed) =>
  shotEntries.value.find(entry => list(entry.object, true).some(({ id }) => id === one?.id));

/** The entry of the shot in which an object was selected, or a new one for that shot. */
function entryFor(one: Thing): ShotOptions | undefined {
  const shot = shotOf(one);
  return shot && (entryOf(shot, shotEntries.value, source.value!) ?? { at: timeForEntry(shot, source.value!) });
}

/** The entries of the shots without these selections, and with `next` in `target`. An emptied entry is dropped. */
function replaceInShots(ids: (string | undefined)[], target?: ShotOptions, next?: Thing): ShotOptions[] {
  const entries = new Set<ShotOptions>([...shotEntries.value, ...(target ? [target] : [])]);
  return [...entries].flatMap(entry => {
    const { object: before, ...rest } = entry,
      object = replace(before, ids, entry === target ? next : undefined);
    if (object) return { ...entry, object };
    if (!before?.length) return entry;
    return Object.keys(rest).length > 1 ? rest : [];
  });
}

/** Replaces an object, adds one if there is no `old` one, or removes it if there is no `next` one. */
function store(old: Listed | undefined, next?: Omit<Listed, "id">): void {
  const id = next && formatSelection(next.selection),
    ids = [old?.id, id],
    entry = next?.inShot ? (entryWith(old) ?? entryFor(next)) : undefined;
  batch(() => {
    setOptions({
      object: replace(clip.value!.object, ids, entry ? undefined : next),
      ...(takesShots.value && { shots: toShotsOption(replaceInShots(ids, entry, next)) }),
    });
    selectedObject.value = id ?? null;
  });
}

/** Changes the selected object. */
export const change = (changes: Partial<Listed>) => store(selected.value, { ...selected.value!, ...changes });

/** Changes its selection. The stage returns to its frame, where the change can be seen. */
export function changeSelection(changes: Partial<Selection>): void {
  const { selection } = selected.value!;
  batch(() => {
    movePlayhead(frameOf(selected.value!));
    change({ selection: { ...selection, ...changes } });
  });
}

export function remove(): void {
  batch(() => (store(selected.value), select()));
}

/** False until the matte has arrived, so that a click never joins a thing by mistake. */
function isInSelection(mark: Mark): boolean {
  const { id, matte } = outcome.value ?? {},
    { x, y } = centreOf(mark);
  if (!matte || id !== refined.value?.id) return false;
  const [column, row] = [x * (matte.width - 1), y * (matte.height - 1)].map(Math.round);
  return matte.data[4 * (row * matte.width + column) + 3] > 127;
}

/**
 * Refines the selection in view if the user has asked for that, or if the mark lies within it. Otherwise, it begins a new one.
 * A selection has one box at most, and must add something.
 */
export function addMark(mark: Mark, isAsked: boolean): void {
  const isRepeated = (old: Mark) =>
    old.kind !== "box" && mark.kind !== "box" && Math.hypot(old.x - mark.x, old.y - mark.y) < SAME_POINT;
  const isReplaced = (old: Mark) => isRepeated(old) || (old.kind === "box" && mark.kind === "box");
  const before = refined.value?.selection.marks ?? [],
    refines = refined.value && (isAsked || isInSelection(mark) || before.some(isRepeated));
  const marks = [...(refines ? before.filter(old => !isReplaced(old)) : []), mark];
  if (marks.every(({ kind }) => kind === "subtract")) return;
  if (refines) return changeSelection({ marks });
  const selection = { at: timeOf(frame.value, source.value!), marks, extent: "auto" } as const,
    twin = objects.value.find(({ id }) => id === formatSelection(selection));
  if (twin) return select(twin); // a new one would replace its action
  batch(() => {
    select();
    store(undefined, { selection, action: "keep", inShot: editsShot.value });
  });
}
