/** The layer over the stage on which objects are selected, with the matte and the marks of the selection. */
import { signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Failure, Source } from "./backend.ts";
import { draw, Icon } from "./controls.tsx";
import { t } from "./i18n.ts";
import { addMark, outcome, refined, type Tool, tool } from "./object-edits.ts";
import { zoomed } from "./playback.ts";
import { place, PointLayer } from "./point-layer.tsx";
import { boxBetween, type Mark, type Point, portraitOf } from "./selections.ts";
import { backend, frame, revision, timeOf } from "./state.ts";
import { waitForStage } from "./thumbnail.tsx";
import { panTo, shown } from "./wipe.tsx";

/** Milliseconds for which the playhead must rest before its frame is prepared. */
const REST_MS = 300;
const OUTLINE_PX = 2,
  VEIL = "#0005";

/** Whether the back end has its model, which it may have to download. */
export const isLoaded = signal(false);
/** Why nothing can be selected in this frame, such as that something has to be installed. */
export const obstacle = signal<Failure | null>(null);
/** The first corner of an unfinished box. */
export const corner = signal<Point | null>(null);

async function prepare(of: Source, at: number): Promise<void> {
  try {
    await backend.objects!.prepare(of, at);
    [isLoaded.value, obstacle.value] = [true, null];
  } catch (error) {
    obstacle.value = error as Failure;
  }
}

function readPixels(image: ImageBitmap): ImageData {
  const canvas = document.createElement("canvas");
  draw(canvas, image);
  return canvas.getContext("2d")!.getImageData(0, 0, image.width, image.height);
}

/** Outlines a matte, and darkens the rest. The thing itself stays clear, so that its action can be judged. */
function drawMatte(canvas: HTMLCanvasElement, matte: ImageBitmap): void {
  const radius = (OUTLINE_PX * matte.width) / canvas.clientWidth,
    context = canvas.getContext("2d")!;
  draw(canvas, matte);
  context.globalCompositeOperation = "source-over";
  for (let angle = 0; angle < 2 * Math.PI; angle += Math.PI / 6)
    context.drawImage(matte, radius * Math.cos(angle), radius * Math.sin(angle));
  Object.assign(context, { globalCompositeOperation: "destination-over", fillStyle: VEIL });
  context.fillRect(0, 0, matte.width, matte.height);
  context.globalCompositeOperation = "destination-out";
  context.drawImage(matte, 0, 0);
}

/** The last matte stays until the next one arrives, so that a further click doesn't make the picture flash. */
function Matte({ of, id }: { of: Source; id: string }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  useLatest(
    async signal => {
      try {
        const matte = await backend.objects!.matte(of, id);
        if (canvas.current) drawMatte(canvas.current, matte);
        if (!signal.aborted) outcome.value = { id, matte: readPixels(matte) };
        matte.close();
        isLoaded.value = true;
      } catch (error) {
        if (canvas.current) canvas.current.width = 0;
        if (!signal.aborted) outcome.value = { id, error: error as Failure };
      }
    },
    [id, revision.value, zoomed.value && shown.value?.width], // the outline is as thin at any size
  );
  useLayoutEffect(() => () => void (outcome.value = null), []);
  return <canvas class="matte" ref={canvas} aria-hidden="true" />;
}

function MarkSign({ mark }: { mark: Mark }) {
  if (mark.kind === "box")
    return <i class="box" style={`${place(mark)};width:${100 * mark.width}%;height:${100 * mark.height}%`} />;
  return (
    <i class={`point ${mark.kind}`} style={place(mark)}>
      <Icon name={mark.kind} />
    </i>
  );
}

export function ObjectPicker({ of }: { of: Source }) {
  const cursor = useSignal<Point>({ x: 0.5, y: 0.5 }),
    at = timeOf(frame.value, of),
    current = refined.value;
  useLatest(
    async signal => {
      await waitForStage(signal);
      if (!signal.aborted) await prepare(of, at);
    },
    [at, revision.value],
    REST_MS,
  );
  useLayoutEffect(() => () => void (corner.value = null), [at, tool.value]);
  useLayoutEffect(() => () => void (obstacle.value = null), []);
  useLayoutEffect(() => void (zoomed.value && current && panTo(portraitOf(current.selection))), [zoomed.value]);

  function finishBox() {
    const box = boxBetween(corner.value!, cursor.value),
      isAsked = tool.value === "add";
    [corner.value, tool.value] = [null, isAsked ? "add" : "pick"];
    if (box) addMark(box, isAsked);
  }
  function use(kind: Tool) {
    if (corner.value) finishBox();
    else if (kind === "box") corner.value = cursor.value;
    else addMark({ kind: kind === "pick" ? "add" : kind, ...cursor.value }, kind !== "pick");
  }
  const unfinished = corner.value && boxBetween(corner.value, cursor.value);
  return (
    <PointLayer
      id="object-picker"
      cursor={cursor}
      hint={t("object_keys")}
      disabled={Boolean(obstacle.value)}
      shortcuts={{ "+": () => use("add"), "-": () => use("subtract"), b: () => use("box") }}
      aria-label={t("object_picker")}
      aria-busy={Boolean(current) && outcome.value?.id !== current!.id}
      onPress={() => use(tool.value)}
      onDragFrom={zoomed.value && tool.value !== "box" ? undefined : start => (corner.value ??= start)}
      onPointerCancel={() => (corner.value = null)}
    >
      {current && <Matte of={of} id={current.id} />}
      {current?.selection.marks.map(mark => (
        <MarkSign mark={mark} />
      ))}
      {corner.value && <i class="corner" style={place(corner.value)} />}
      {unfinished && <MarkSign mark={unfinished} />}
    </PointLayer>
  );
}
