/** Records every change to the options and to the clip in view, so that no control has to. `undo.tsx` takes them back. */
import { batch, effect, signal, untracked } from "@preact/signals";
import {
  backend,
  type Clip,
  clip,
  CLIP_OPTIONS,
  frame,
  type RoundTrip,
  selectedObject,
  type Settings,
  settings,
  source,
  trip,
} from "./state.ts";
import { load, store } from "./storage.ts";

const MOST_STEPS = 100;

/** What the user can edit. `showsKeyframes` is `Propagated.active`. */
export type Edits = Settings & Pick<RoundTrip, "paintings" | "propagation"> & { showsKeyframes?: boolean };
/** `id` is that of the source in view, and `object` the selected one. */
type Snapshot = { id?: string; edits: Partial<Edits>; object: string | null };
/** What undoing or redoing does: it brings back edits that were made at a frame, lists a file again, or removes one. */
export type Step = (Snapshot & { frame: number }) | { lists: Clip; index: number } | { removes: string | undefined };

/** The steps that can be undone and redone, the next one last. */
export const history = signal<Record<"past" | "future", Step[]>>({ past: [], future: [] });

let known: Snapshot | undefined;
/** The last step takes further changes: those of the same event, or of the same drag of a slider. */
let isOpen = false,
  isSliding = false;

export function takeSnapshot(): Snapshot {
  const { paintings, propagation } = trip.value,
    one = source.value && clip.value!,
    names = Object.keys(CLIP_OPTIONS) as (keyof typeof CLIP_OPTIONS)[];
  const own = one && Object.fromEntries(names.map(name => [name, one[name]]));
  return {
    id: source.value?.id,
    edits: { ...settings.value, ...own, paintings, propagation, showsKeyframes: one?.painted?.active },
    object: selectedObject.value,
  };
}

/** The values of `edits` that `other` has differently. */
export function differences(edits: Partial<Edits>, other: Partial<Edits>): Partial<Edits> | undefined {
  const changed = Object.entries(edits).filter(
    ([name, value]) => value !== undefined && JSON.stringify(value) !== JSON.stringify(other[name as keyof Edits]),
  );
  return changed.length ? Object.fromEntries(changed) : undefined;
}

export function addStep(step: Step, replacesLast = false): void {
  const { past } = history.peek();
  history.value = { past: [...(replacesLast ? past.slice(0, -1) : past), step].slice(-MOST_STEPS), future: [] };
}

function record(): void {
  const before = known,
    now = (known = takeSnapshot());
  const edits = before && before.id === now.id && differences(before.edits, now.edits);
  if (!edits) return;
  const last = history.peek().past.at(-1);
  if (isOpen && last && "edits" in last) addStep({ ...last, edits: { ...edits, ...last.edits } }, true);
  else addStep({ ...before, edits, frame: frame.peek() });
  isOpen = true;
  queueMicrotask(() => (isOpen &&= isSliding));
}

/** Makes a change that is no edit of this tab's user, and so can't be undone. */
export function withoutUndo<Result>(change: () => Result): Result {
  return batch(() => {
    untracked(record);
    const result = change();
    [known, isOpen] = [untracked(takeSnapshot), false];
    return result;
  });
}

/** The history of a tab survives a reload, if its sources do. */
export function recordEdits(): void {
  addEventListener("input", () => (isSliding = true), true);
  for (const type of ["change", "pointerdown", "keydown"])
    addEventListener(type, () => (isSliding = isOpen = false), true);
  effect(record);
  if (!backend.persistent) return;
  history.value = load("history", "sessionStorage") ?? history.value;
  const storable = (steps: Step[]) =>
    steps.flatMap<Step>(step => {
      if (!("lists" in step)) return step;
      return step.lists.source ? { ...step, lists: { ...step.lists, file: undefined } } : [];
    });
  history.subscribe(({ past, future }) =>
    store("history", { past: storable(past), future: storable(future) }, "sessionStorage"),
  );
}
