/** A short before/after video of a finished job, laid out like that of `scenivid compare`. */
import { VideoSample, type StreamTargetChunk } from "mediabunny";
import type { Size } from "./styles.ts";
import { Video } from "./video.ts";

export type Layout = "wipe" | "upright";

/** Seconds of the whole video at most, and of one wipe there and back. */
const LONGEST_S = 12, ROUND_S = 4;
/** Width of an upright video in pixels, at most. */
const UPRIGHT_PX = 1080;

/** @param start the time in `source` at which `result` begins */
export async function writeComparison(
  into: WritableStream<StreamTargetChunk>, source: Video, start: number, file: Blob, layout: Layout, onProgress: (fraction: number) => void,
): Promise<void> {
  const result = await Video.open(new File([file], "result.mp4")), { width, height, duration, rate } = result.properties, size = { width, height };
  const seconds = Math.min(duration, LONGEST_S), roundS = seconds / Math.max(1, Math.round(seconds / ROUND_S));
  const across = 8 * Math.ceil(Math.min(UPRIGHT_PX, width >= height ? width : 2 * width) / 8);
  const output = layout === "wipe" ? size : { width: across, height: (across * 5) / 4 };
  const canvas = new OffscreenCanvas(output.width, output.height), context = canvas.getContext("2d", { alpha: false })!;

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
        if (layout === "wipe") drawWipe(context, before!, after, dividerAt((timestamp / roundS) % 1));
        else drawHalves(context, [before!, after], size);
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

/** It rests on the source, sweeps to the result, rests longer there, and returns. */
function dividerAt(phase: number): number {
  const eased = (share: number) => (share <= 0 ? 0 : share >= 1 ? 1 : share * share * (3 - 2 * share));
  return 1 - eased((phase - 0.15) / 0.3) + eased((phase - 0.775) / 0.225);
}

/** @param at the share of the width that shows the source */
function drawWipe(context: OffscreenCanvasRenderingContext2D, before: VideoSample, after: VideoSample, at: number): void {
  const { width, height } = context.canvas, edge = Math.round(at * width), line = Math.max(2, Math.round(height / 270));
  after.draw(context, 0, 0);
  if (edge) before.draw(context, 0, 0, edge, height, 0, 0, edge, height);
  context.fillStyle = "#fff";
  if (edge % width) context.fillRect(edge - line / 2, 0, line, height);
}

/** Wide frames go one above the other, and tall ones side by side. What doesn't fit is cropped at the edges. */
function drawHalves(context: OffscreenCanvasRenderingContext2D, samples: VideoSample[], { width, height }: Size): void {
  const stacked = width >= height, w = context.canvas.width / (stacked ? 1 : 2), h = context.canvas.height / (stacked ? 2 : 1);
  const scale = Math.min(width / w, height / h);
  samples.forEach((sample, index) =>
    sample.draw(context, (width - scale * w) / 2, (height - scale * h) / 2, scale * w, scale * h, stacked ? 0 : index * w, stacked ? index * h : 0, w, h));
}
