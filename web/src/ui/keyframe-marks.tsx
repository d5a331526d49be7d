/** The keyframes on the timeline, which can be dragged to other frames. */
import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { Painting, Source } from "./backend.ts";
import { t, timecode } from "./i18n.ts";
import { findFreeFrame, frameOf, movePainting } from "./keyframe-edits.ts";
import { inspect, seek } from "./playback.ts";
import { options, rangeOf, trip } from "./state.ts";
import { showBothSides } from "./wipe.tsx";

/** Pixels that a press may slip without becoming a drag. */
const SLIP_PX = 4;
/** The type of a card's drag data, which is its image's id. */
export const CARD_TYPE = "application/x-scenivid-keyframe";

export const isMovable = ({ time, problem }: Painting) => time !== null && problem !== "unpainted";

/** The frame of the trimmed range that is nearest to the pointer. */
function frameAt({ currentTarget, clientX }: MouseEvent, of: Source): number {
  const { left, width } = (currentTarget as Element).closest(".timeline")!.getBoundingClientRect(),
    [first, end] = rangeOf(options.value, of);
  return Math.max(first, Math.min(end - 1, Math.floor(((clientX - left) / width) * of.frames)));
}

/** Handles `dragover` and `drop` of a keyframe's card on the timeline. */
export function receiveCard(event: DragEvent, of: Source): void {
  if (!event.dataTransfer?.types.includes(CARD_TYPE)) return;
  event.preventDefault();
  const index = frameAt(event, of),
    painting = trip.value.paintings.find(({ image }) => image === event.dataTransfer!.getData(CARD_TYPE));
  seek(index);
  if (painting && event.type === "drop") movePainting(painting, index);
}

export function KeyframeMark({ painting, of }: { painting: Painting; of: Source }) {
  const own = frameOf(painting)!,
    dragged = useSignal<number | null>(null),
    pressedAt = useRef(0),
    index = dragged.value ?? own;
  const compare = (at: number) => (inspect(painting.image, at), showBothSides());
  function drag(event: PointerEvent & { currentTarget: HTMLElement }) {
    if (event.type === "pointerdown")
      ((pressedAt.current = event.clientX), event.currentTarget.setPointerCapture(event.pointerId));
    const hasMoved = dragged.value !== null || Math.abs(event.clientX - pressedAt.current) > SLIP_PX;
    if (hasMoved && event.currentTarget.hasPointerCapture(event.pointerId))
      compare((dragged.value = frameAt(event, of)));
  }
  function step(event: KeyboardEvent) {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!by) return;
    event.preventDefault();
    compare((dragged.value = findFreeFrame(painting, index, by)));
  }
  function drop() {
    if (dragged.value !== null) movePainting(painting, dragged.value);
    dragged.value = null;
  }
  return (
    <button
      type="button"
      class="mark mark_keyframe movable"
      data-problem={painting.problem ?? undefined}
      style={`left:${(100 * (index + 0.5)) / of.frames}%`}
      aria-label={t("mark_keyframe", { time: timecode(index, of.rate) })}
      title={t("keyframe_drag")}
      onClick={() => seek(index)}
      onPointerDown={drag}
      onPointerMove={drag}
      onPointerUp={drop}
      onPointerCancel={() => (dragged.value = null)}
      onKeyDown={step}
      onKeyUp={drop}
      onBlur={drop}
    />
  );
}
