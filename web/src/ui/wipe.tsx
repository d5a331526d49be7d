/** Two pictures with a divider between them. Every view draws into these two canvases, so switching leaves no gap. */
import { signal } from "@preact/signals";
import { type ComponentChildren, createRef } from "preact";
import type { Source } from "./backend.ts";
import { draw, focusSlider, Icon, sizeOf } from "./controls.tsx";
import { t } from "./i18n.ts";
import { type view, zoomed } from "./playback.ts";
import type { Point } from "./selections.ts";
import { source } from "./state.ts";

/** At 100 %, a drag within so many pixels of the divider moves it; any other drag moves the picture. */
const GRIP_PX = 30;
const SWEEP_MS = 1400;
/** Percent of the width within which the left side counts as hidden. */
const EDGE = 12;
const ARROWS: Record<string, number[]> = {
  ArrowLeft: [60, 0],
  ArrowRight: [-60, 0],
  ArrowUp: [0, 60],
  ArrowDown: [0, -60],
};

export const figure = createRef<HTMLElement>();
const canvases = [createRef<HTMLCanvasElement>(), createRef<HTMLCanvasElement>()];
/** What the canvases hold. */
export const shown = signal<{
  view: typeof view.value;
  of?: string;
  width: number;
  height: number;
  split: boolean;
} | null>(null);
/** The number of stills that are being rendered for the stage. Thumbnails wait for them. */
export const rendering = signal(0);

/** Without `before`, the other picture fills the stage. */
export function show(from: typeof view.value, after: CanvasImageSource, before?: CanvasImageSource): void {
  const [width, height] = sizeOf(after),
    next = { view: from, of: source.peek()?.id, width, height, split: Boolean(before) };
  if (!figure.current || !width) return;
  [after, before].forEach((image, side) => image && draw(canvases[side].current!, image));
  if (JSON.stringify(next) !== JSON.stringify(shown.peek())) shown.value = next;
}

/** The divider's position in percent of the width. The source is to its left. */
const divider = signal(0),
  sweeping = signal(false);
/** The sources whose result has been revealed. */
export const revealed = new Set<string>();

/** Sweeps from the source to the whole result, and leaves the divider at the edge. */
export function reveal({ id }: Source): void {
  const began = performance.now(),
    duration = matchMedia("(prefers-reduced-motion: reduce)").matches ? 0 : SWEEP_MS;
  revealed.add(id);
  sweeping.value = true;
  (function step() {
    const share = duration ? Math.min(1, (performance.now() - began) / duration) : 1;
    if (sweeping.value) divider.value = 100 * (1 - share * share * (3 - 2 * share));
    if ((sweeping.value &&= share < 1)) requestAnimationFrame(step);
  })();
}

/** For a change that shows only on the left side. */
export const showBothSides = () => void (divider.peek() < EDGE && (divider.value = 50));

const clamp = (value: number) => Math.min(100, Math.max(0, value));

/** At 100 %, the point of the picture that lies at the same percentages of the stage. */
const anchor = signal([50, 50]);

const zoomedSides = () => [shown.value?.width ?? 0, shown.value?.height ?? 0].map(side => side / devicePixelRatio);

/** The pixels by which the picture at 100 % is wider and higher than the stage. */
function measureOverhang(): number[] {
  const { clientWidth = 0, clientHeight = 0 } = figure.current?.parentElement ?? {},
    [width, height] = zoomedSides();
  return [width - clientWidth, height - clientHeight];
}

/** Moves the picture by so many pixels. */
export function pan(by: number[]): void {
  const overhang = measureOverhang();
  anchor.value = anchor.value.map((at, axis) =>
    overhang[axis] > 0 ? clamp(at - (100 * by[axis]) / overhang[axis]) : at,
  );
}

/** Brings a point into view. */
export const panTo = ({ x, y }: Point) => void (anchor.value = [100 * x, 100 * y]);

/** The place of the picture at 100 %, for all layers of the stage. */
export function zoomStyle(): string {
  const [width, height] = zoomedSides(),
    [x, y] = measureOverhang().map((pixels, axis) => (pixels > 0 ? anchor.value[axis] : 50));
  return `--x:${x}%;--y:${y}%;--width:${width}px;--height:${height}px`;
}

export function Wipe({ labels }: { labels: ComponentChildren[] }) {
  const { view, of, split } = shown.value ?? {};

  function onPointerDown(start: PointerEvent) {
    if (start.button || (start.target as Element).closest("button")) return;
    const element = figure.current!,
      { left, width } = element.getBoundingClientRect();
    const wipes = !zoomed.value || Math.abs(start.clientX - left - (divider.value * width) / 100) < GRIP_PX;
    let last = start;
    const move = (event: PointerEvent) => {
      if (wipes) divider.value = clamp((100 * (event.clientX - left)) / width);
      else pan([event.clientX - last.clientX, event.clientY - last.clientY]);
      last = event;
    };
    sweeping.value = false;
    move(start);
    element.setPointerCapture(start.pointerId);
    [element.onpointermove, element.onlostpointercapture] = [move, () => (element.onpointermove = null)];
  }
  function onKeyDown(event: KeyboardEvent) {
    if (!zoomed.value || !event.shiftKey || !ARROWS[event.key]) return;
    event.preventDefault();
    pan(ARROWS[event.key]);
  }

  return (
    <figure
      class="wipe"
      ref={figure}
      style={`--at:${split ? divider.value : 0}%`}
      hidden={of !== source.value?.id || (!of && view !== "camera")}
      data-view={view}
      data-sweeping={sweeping.value}
      data-whole={divider.value < EDGE}
      onPointerDown={onPointerDown}
      onClick={focusSlider}
    >
      <div>
        <canvas class="after" ref={canvases[0]} role="img" aria-label={t("after")} />
      </div>
      <div hidden={!split}>
        <canvas class="before" ref={canvases[1]} role="img" aria-label={t("before")} />
      </div>
      <label class="divider" hidden={!split}>
        <input
          type="range"
          step={1}
          value={divider.value}
          aria-label={t("wipe")}
          onKeyDown={onKeyDown}
          onInput={event => (divider.value = event.currentTarget.valueAsNumber)}
        />
        <Icon name="divider" />
      </label>
      <figcaption hidden={!split}>
        {labels.map(label => (
          <span class="badge">{label}</span>
        ))}
      </figcaption>
    </figure>
  );
}
