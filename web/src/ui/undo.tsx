/** Undo and Redo, for the edits that `history.ts` records. */
import { listAgain, removeClip, showClip } from "./clips.ts";
import { Button } from "./controls.tsx";
import { differences, history, type Step, takeSnapshot, withoutUndo } from "./history.ts";
import { t } from "./i18n.ts";
import { showPaintings } from "./keyframe-edits.ts";
import { seek } from "./playback.ts";
import { clip, CLIP_OPTIONS, clips, selectedObject, setOptions, source, updateClip, updateTrip } from "./state.ts";

type Direction = keyof typeof history.value;

const clipWith = (id?: string) => clips.value.find(one => id && one.source?.id === id);

/** Returns the step that takes it back, unless it has changed nothing. The stage shows where the edit was made. */
function apply(step: Step): Step | undefined {
  if ("lists" in step) return (listAgain(step.lists, step.index), { removes: step.lists.source?.id });
  if ("removes" in step) {
    const listed = clipWith(step.removes);
    return listed && removeClip(listed);
  }
  const owner = clipWith(step.id);
  if (owner && owner.source !== source.value) showClip(owner);
  const before = takeSnapshot(),
    { paintings, propagation, showsKeyframes, ...options } = step.edits;
  const isOwn = (name: string) => name in CLIP_OPTIONS;
  setOptions(Object.fromEntries(Object.entries(options).filter(([name]) => owner || !isOwn(name))));
  if (owner) {
    const { painted } = clip.value!;
    if (paintings) showPaintings(paintings);
    if (propagation !== undefined) updateTrip({ propagation });
    if (painted && showsKeyframes !== undefined)
      updateClip(owner.key, { painted: { ...painted, active: showsKeyframes } });
    if (Object.keys(options).some(isOwn)) seek(step.frame);
    if ("object" in options || "shots" in options) selectedObject.value = step.object;
  }
  const edits = differences(before.edits, takeSnapshot().edits);
  return edits && { ...before, edits, frame: step.frame };
}

function travel(from: Direction, to: Direction): void {
  withoutUndo(() => {
    const steps = [...history.value[from]];
    let inverse: Step | undefined;
    while (steps.length && !inverse) inverse = apply(steps.pop()!);
    history.value = { ...history.value, [from]: steps, [to]: history.value[to].concat(inverse ?? []) };
  });
}

const undo = () => travel("past", "future"),
  redo = () => travel("future", "past");

/** Text fields keep their own undo. */
export function acceptUndoKeys(): void {
  addEventListener("keydown", (event: KeyboardEvent) => {
    const isTyping = (event.target as Element).matches("textarea, input:not([type]), [type=text]");
    if (!(event.ctrlKey || event.metaKey) || event.key.toLowerCase() !== "z" || isTyping) return;
    event.preventDefault();
    (event.shiftKey ? redo : undo)();
  });
}

/** They aren't `disabled`, which would take the focus from them at the last step. */
export function UndoButtons() {
  const { past, future } = history.value;
  if (!clip.value && !past.length && !future.length) return null;
  return (
    <>
      <Button icon="reset" label={t("undo")} aria-disabled={!past.length} onClick={undo} />
      <Button icon="redo" label={t("redo")} aria-disabled={!future.length} onClick={redo} />
    </>
  );
}
