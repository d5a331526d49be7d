/**
 * Scene cuts for the timeline, by the rules of `scenivid.stages.analyse.cuts`: a frame differs from the last one by much
 * more than recent frames did, and it resembles none of them even after a shift and a change of light.
 */
import type { Video } from "./video.ts";

const WIDTH = 64,
  HEIGHT = 36;
/** Frames that each frame is compared with: after a shorter flash, the old picture is recognised. */
const REMEMBERED = 4;
/** A cut's mean difference in 8-bit luma is at least this, and so many times the median of the recent ones. */
const LEAST_SCORE = 8,
  STANDOUT = 2.5;
/** Correlation above which two frames show the same scene. */
const ALIKE = 0.4;

type Seen = { luma: Float32Array; score: number };

/** Times with `start` < time <= `end`. `pause` is awaited before each frame. */
export async function findCuts(
  video: Video,
  start: number,
  end: number,
  pause: () => Promise<unknown>,
): Promise<number[]> {
  const frameS = 1 / video.properties.rate,
    from = Math.max(0, start - (REMEMBERED + 2) * frameS),
    zero = (await video.origin(from)) - video.first;
  const context = new OffscreenCanvas(WIDTH, HEIGHT).getContext("2d", { willReadFrequently: true })!,
    past: Seen[] = [],
    cuts: number[] = [];
  context.imageSmoothingQuality = "high";
  for await (const sample of video.frames(
    { start: from, end: end + frameS },
    { width: 4 * WIDTH, height: 4 * HEIGHT },
  )) {
    const time = zero + sample.timestamp;
    sample.draw(context, 0, 0, WIDTH, HEIGHT);
    sample.close();
    const { data } = context.getImageData(0, 0, WIDTH, HEIGHT),
      last = past.at(-1)?.luma;
    const luma = Float32Array.from(
      { length: WIDTH * HEIGHT },
      (_, at) => 0.3 * data[4 * at] + 0.59 * data[4 * at + 1] + 0.11 * data[4 * at + 2],
    );
    const score = last ? luma.reduce((sum, value, at) => sum + Math.abs(value - last[at]), 0) / luma.length : 0;
    if (time > start + 1e-3 && time <= end + 1e-3 && beginsShot({ luma, score }, past)) cuts.push(time);
    if (past.push({ luma, score }) > REMEMBERED) past.shift();
    await pause();
  }
  return cuts;
}

function beginsShot({ luma, score }: Seen, past: Seen[]): boolean {
  const recent = past
    .slice(1)
    .map(seen => seen.score)
    .sort((one, other) => one - other);
  if (score < Math.max(LEAST_SCORE, STANDOUT * (recent[recent.length >> 1] ?? 0))) return false;
  const fine = detail(luma);
  if (fine.every(value => Math.abs(value) < 3)) return false; // a flash, or the end of a fade
  return past.every(seen => likeness(fine, detail(seen.luma)) < ALIKE);
}

/** The luma without its smooth part, which all landscapes share. */
function detail(luma: Float32Array): Float32Array {
  return luma.map((value, at) => {
    const x = at % WIDTH,
      y = Math.floor(at / WIDTH);
    let sum = 0,
      count = 0;
    for (let v = Math.max(0, y - 3); v <= Math.min(HEIGHT - 1, y + 3); v++)
      for (let u = Math.max(0, x - 3); u <= Math.min(WIDTH - 1, x + 3); u++, count++) sum += luma[v * WIDTH + u];
    return value - sum / count;
  });
}

/** The largest correlation of the overlapping parts, over shifts of up to a quarter of the size. */
function likeness(one: Float32Array, other: Float32Array): number {
  let best = 0;
  for (let dy = -HEIGHT / 4; dy <= HEIGHT / 4; dy++)
    for (let dx = -WIDTH / 4; dx <= WIDTH / 4; dx++) {
      let product = 0,
        first = 0,
        second = 0;
      for (let y = Math.max(0, -dy); y < HEIGHT - Math.max(0, dy); y++)
        for (let x = Math.max(0, -dx); x < WIDTH - Math.max(0, dx); x++) {
          const a = one[y * WIDTH + x],
            b = other[(y + dy) * WIDTH + x + dx];
          product += a * b;
          first += a * a;
          second += b * b;
        }
      best = Math.max(best, product / Math.sqrt(first * second + 1e-6));
    }
  return best;
}
