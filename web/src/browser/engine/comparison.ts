/** A video for sharing, laid out like that of `scenivid compare --shape --crop centre`. */
import { VideoSample, type StreamTargetChunk } from "mediabunny";
import type { Export } from "../../ui/backend.ts";
import type { Size } from "./styles.ts";
import { Video } from "./video.ts";

/** Width of a cropped video in pixels, at most. */
const WIDEST_PX = 1080;

/** `labels` are the texts on the source and on the result. */
export type LabelledExport = Export & { labels: string[] };

/** @param start the time in `source` at which `result` begins */
export async function writeComparison(
  into: WritableStream<StreamTargetChunk>,
  source: Video,
  start: number,
  file: Blob,
  { shape, layout, size: wanted, labels }: LabelledExport,
  onProgress: (fraction: number) => void,
): Promise<void> {
  const result = await Video.open(new File([file], "result.mp4")),
    { width, height, duration: seconds, rate } = result.properties,
    size = { width, height };
  const widest = wanted === "1080p" ? WIDEST_PX : Math.min(WIDEST_PX, width, height);
  const [across, down] = shape.split(":").map(Number),
    unit = 2 * Math.max(1, Math.floor(widest / (2 * across)));
  const stacked = down ? width * down >= 0.98 * height * across : width > height,
    [columns, rows] = layout !== "both" ? [1, 1] : stacked ? [1, 2] : [2, 1];
  const output = down
    ? { width: unit * across, height: unit * down }
    : { width: columns * width, height: rows * height };
  const canvas = new OffscreenCanvas(output.width, output.height),
    context = canvas.getContext("2d", { alpha: false })!;
  const part = { width: output.width / columns, height: output.height / rows };

  async function* frames() {
    const originals = source.frames({ start, end: Infinity }, size);
    let before: VideoSample | undefined;
    try {
      for await (const after of result.frames({ start: 0, end: seconds }, size)) {
        const { timestamp, duration } = after;
        while (!before || before.timestamp + Math.min(duration, 1 / rate) / 2 < timestamp) {
          const next = await originals.next();
          if (next.done) break;
          before?.close();
          before = next.value;
        }
        drawPart(
          context,
          after,
          size,
          part,
          [output.width - part.width, output.height - part.height],
          layout === "result" ? "" : labels[1],
          "right",
        );
        const edge =
          layout === "result"
            ? 0
            : layout === "both"
              ? part.width
              : Math.round(part.width * dividerAt(timestamp, seconds));
        context.save();
        (context.beginPath(), context.rect(0, 0, edge, part.height), context.clip());
        if (edge) drawPart(context, before!, size, part, [0, 0], labels[0], "left");
        context.restore();
        const half = Math.max(1, Math.floor(part.width / 400));
        if (edge % part.width)
          Object.assign(context, { fillStyle: "#fff" }).fillRect(edge - half, 0, 2 * half, part.height);
        after.close();
        onProgress(timestamp / seconds);
        yield new VideoSample(canvas, { timestamp, duration });
      }
    } finally {
      before?.close();
      await originals.return(undefined);
    }
  }
  await result.write(into, { start: 0, end: seconds }, output, frames());
}

/** The share of the width that shows the source: the wipe reveals the result once, at the start. */
function dividerAt(time: number, seconds: number): number {
  const share = Math.min(1, Math.max(0, (time / Math.min(1, seconds / 4) - 0.8) / 1.2));
  return 1 - share * share * (3 - 2 * share);
}

/** Draws the centre of a frame into a part at (x, y), with a label in one of its upper corners. */
function drawPart(
  context: OffscreenCanvasRenderingContext2D,
  sample: VideoSample,
  frame: Size,
  { width, height }: Size,
  [x, y]: number[],
  label: string,
  corner: "left" | "right",
): void {
  const scale = Math.min(frame.width / width, frame.height / height),
    em = Math.sqrt(width * height) / 26,
    margin = Math.min(width, height) / 24;
  sample.draw(
    context,
    (frame.width - scale * width) / 2,
    (frame.height - scale * height) / 2,
    scale * width,
    scale * height,
    x,
    y,
    width,
    height,
  );
  if (!label) return;
  Object.assign(context, {
    font: `600 ${em}px system-ui, sans-serif`,
    textAlign: "center",
    textBaseline: "middle",
    fillStyle: "#000a",
  });
  const length = context.measureText(label).width + 1.5 * em,
    left = x + (corner === "left" ? margin : width - margin - length);
  (context.beginPath(), context.roundRect(left, y + margin, length, 1.7 * em, em), context.fill());
  Object.assign(context, { fillStyle: "#fff" }).fillText(label, left + length / 2, y + margin + 0.87 * em);
}
