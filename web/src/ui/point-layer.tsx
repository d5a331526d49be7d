/** A layer over the stage's picture on which places are chosen: with a pointer, or with a crosshair and the keyboard. */
import type { Signal } from "@preact/signals";
import type { ComponentProps } from "preact";
import { useId, useRef } from "preact/hooks";
import { focus } from "./controls.tsx";
import { zoomed } from "./playback.ts";
import type { Point } from "./selections.ts";
import { pan, panTo } from "./wipe.tsx";

/** Pixels that a pointer must move for a click to become a drag. A finger always moves a little. */
const DRAG_PX = 12;
/** Fractions of the frame by which an arrow key moves the crosshair, when it is pressed and while it is held. */
const STEP = { pressed: 0.01, held: 0.02 };
const ARROWS: Record<string, Point> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

const clamp = (value: number) => Math.min(1, Math.max(0, value));
export const place = ({ x, y }: Point) => `left:${100 * x}%;top:${100 * y}%`;

type Props = Pick<ComponentProps<"div">, "id" | "aria-label" | "aria-busy" | "onPointerCancel" | "children"> & {
  /** It follows the pointer and the arrow keys. */
  cursor: Signal<Point>;
  /** Explains the keys. */
  hint: string;
  disabled?: boolean;
  takesFocus?: boolean;
  /** Further keys, besides Enter and Space. */
  shortcuts?: Record<string, () => void>;
  /** The place at `cursor` was chosen, or a drag has ended there. */
  onPress(): void;
  /** Without it, a drag at 100 % moves the picture. */
  onDragFrom?(start: Point): void;
};

export function PointLayer({
  cursor,
  hint,
  disabled,
  takesFocus,
  shortcuts,
  onPress,
  onDragFrom,
  children,
  ...rest
}: Props) {
  const pressed = useRef<PointerEvent | null>(null),
    panned = useRef<PointerEvent | null>(null),
    hintId = useId();

  function onPointer(event: PointerEvent & { currentTarget: HTMLElement }) {
    if (!event.isPrimary || disabled) return;
    const layer = event.currentTarget,
      { left, top, width, height } = layer.getBoundingClientRect();
    const locate = (one: PointerEvent) => ({
      x: clamp((one.clientX - left) / width),
      y: clamp((one.clientY - top) / height),
    });
    cursor.value = locate(event);
    if (event.type === "pointerdown" && !event.button) {
      [pressed.current, panned.current] = [event, null];
      layer.setPointerCapture(event.pointerId);
    }
    if (!layer.hasPointerCapture(event.pointerId)) return;
    const start = panned.current ?? pressed.current!,
      moved = [event.clientX - start.clientX, event.clientY - start.clientY],
      isDrag = panned.current || Math.hypot(...moved) > DRAG_PX;
    if (isDrag && zoomed.value && !onDragFrom) return (pan(moved), void (panned.current = event));
    if (isDrag) onDragFrom?.(locate(start));
    if (event.type === "pointerup") onPress();
  }
  function onKeyDown(event: KeyboardEvent) {
    const arrow = ARROWS[event.key],
      action = event.key === "Enter" || event.key === " " ? onPress : shortcuts?.[event.key.toLowerCase()];
    if (event.ctrlKey || event.metaKey || disabled || !(arrow || action)) return;
    event.preventDefault();
    const step = STEP[event.repeat ? "held" : "pressed"],
      { x, y } = cursor.value;
    if (arrow) cursor.value = { x: clamp(x + step * arrow.x), y: clamp(y + step * arrow.y) };
    else if (!event.repeat) action!();
    if (arrow && zoomed.value) panTo(cursor.value);
  }

  return (
    <div
      class="picker point-layer"
      ref={takesFocus ? focus : undefined}
      role="application"
      tabIndex={0}
      aria-describedby={hintId}
      aria-disabled={disabled}
      onPointerDown={onPointer}
      onPointerMove={onPointer}
      onPointerUp={onPointer}
      onKeyDown={onKeyDown}
      {...rest}
    >
      {children}
      <i class="crosshair" style={place(cursor.value)} />
      <p id={hintId} class="badge">
        {hint}
      </p>
    </div>
  );
}
