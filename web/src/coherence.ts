/**
 * What of a painting's past is still true: `scenivid.stages.deflicker.tensors`, made small enough for a phone.
 *
 * Motion, trust and light are found on a small picture of the source. The result says for each place where its paint was
 * in the frame before, and how much of it is kept; the graphics card does the rest at full size.
 */
import { flowBetween, pyramid, type Flow, type Pyramid } from "./motion.ts";

/** Longer side of the small picture, in pixels. */
export const LONG_SIDE = 320;
/** Unexplained difference, in [0, 1], at which trust has fallen to 1/e. */
const DOUBT = 0.03;
/** Error of the flow, in pixels, that is forgiven. */
const MISPLACED_PX = 0.35;
/** Difference between the light now and that of the history, in [0, 1], at which trust has fallen to 1/e. */
const LIGHT = 0.05;
/** Share of a frame that must be found in the one before: below it a shot begins. */
const LEAST_FOUND = 0.2;
/** Flow below this is noise, so that still places are never resampled; in pixels of the painting. */
const STILL_PX = 0.08;

/** The engine's constants, from `styles.json`. */
export interface Rates {
  still: number;
  moving: number;
  moving_px: number;
  oldest: number;
}

/** For each place of the small picture four numbers: flow to the frame before, in small pixels, and the share kept. */
export type Carried = Float32Array;

interface Seen {
  rgb: Float32Array[];
  pyramid: Pyramid;
  /** Light that the history was painted under. */
  light: Float32Array[];
  /** Frames for which each place has been in view. */
  age: Float32Array;
}

export class Coherence {
  private before: Seen | null = null;
  readonly width: number;
  readonly height: number;
  private readonly rates: Rates;
  private readonly enlarged: number;

  /**
   * @param width, height of the small pictures
   * @param enlarged how much larger the painting is
   */
  constructor(width: number, height: number, enlarged: number, rates: Rates) {
    [this.width, this.height, this.enlarged, this.rates] = [width, height, enlarged, rates];
  }

  /**
   * @param rgba the next frame, 4 bytes a pixel
   * @returns null where a shot begins
   */
  step(rgba: Uint8Array): Carried | null {
    const { width, height, before } = this, size = width * height;
    const rgb = [0, 1, 2].map(channel => Float32Array.from({ length: size }, (_, at) => rgba[4 * at + channel] / 255));
    const [red, green, blue] = rgb;
    const grey = red.map((value, at) => 255 * (0.299 * value + 0.587 * green[at] + 0.114 * blue[at]));
    const now: Seen = { rgb, pyramid: pyramid(grey, width, height), light: rgb.map(plane => this.mean(plane)), age: new Float32Array(size).fill(1) };
    this.before = now;
    if (!before) return null;

    const flow = flowBetween(now.pyramid, before.pyramid);
    settle(flow, STILL_PX / this.enlarged);
    const trust = this.likeness(rgb, before.rgb.map(plane => this.moved(plane, flow)));
    if (trust.reduce((sum, value) => sum + value, 0) < LEAST_FOUND * size) return null;

    const light = before.light.map(plane => this.moved(plane, flow)), age = this.moved(before.age, flow);
    const { still, moving, moving_px, oldest } = this.rates, carried = new Float32Array(4 * size);
    const sure = this.mean(trust);
    for (let at = 0; at < size; at++) {
      const change = (Math.abs(now.light[0][at] - light[0][at]) + Math.abs(now.light[1][at] - light[1][at]) + Math.abs(now.light[2][at] - light[2][at])) / 3;
      const believed = Math.sqrt(Math.min(trust[at], sure[at])) * Math.exp(-((change / LIGHT) ** 2));
      now.age[at] = Math.min(Math.max(age[at], 1) * believed + 1, oldest);
      const speed = this.enlarged * Math.hypot(flow.u[at], flow.v[at]);
      const rate = still * (moving / still) ** Math.min(speed / moving_px, 1);
      const keep = believed * (1 - Math.max(1 / now.age[at], rate));
      for (let channel = 0; channel < 3; channel++)
        now.light[channel][at] += keep * (light[channel][at] - now.light[channel][at]);
      carried.set([flow.u[at], flow.v[at], keep, 0], 4 * at);
    }
    return carried;
  }

  /** 1 where two pictures agree as far as noise and a small misplacement explain, falling to 0. */
  private likeness(one: Float32Array[], other: Float32Array[]): Float32Array {
    const { width, height } = this, size = width * height;
    const difference = new Float32Array(size), slope = new Float32Array(size);
    for (let channel = 0; channel < 3; channel++) {
      const here = one[channel], there = other[channel];
      for (let y = 0, at = 0; y < height; y++)
        for (let x = 0; x < width; x++, at++) {
          difference[at] += Math.abs(here[at] - there[at]) / 3;
          const across = x + 1 < width ? here[at + 1] - here[at] : 0, down = y + 1 < height ? here[at + width] - here[at] : 0;
          slope[at] += across * across + down * down;
        }
    }
    const error = this.mean(difference), steep = this.mean(slope.map(value => Math.sqrt(value / 3)));
    // A third of most pictures is smooth enough to hold nothing but noise.
    const quiet = error.filter((_, at) => at % 23 === 0).sort();
    const noise = Math.min(quiet[Math.floor(quiet.length / 3)] / 0.8, 0.03);
    return error.map((value, at) => Math.exp(-((Math.max(0, value - 1.5 * noise - MISPLACED_PX * steep[at]) / DOUBT) ** 2)));
  }

  /** A plane fetched along a flow, linearly; the border is repeated. */
  private moved(plane: Float32Array, flow: Flow): Float32Array {
    const { width, height } = this, moved = new Float32Array(width * height);
    for (let y = 0, at = 0; y < height; y++)
      for (let x = 0; x < width; x++, at++) {
        const wide = Math.min(Math.max(x + flow.u[at], 0), width - 1), tall = Math.min(Math.max(y + flow.v[at], 0), height - 1);
        const left = Math.floor(wide), top = Math.floor(tall), right = wide - left, below = tall - top;
        const near = top * width + left, far = near + (below ? width : 0), beside = right ? 1 : 0;
        moved[at] = (plane[near] * (1 - right) + plane[near + beside] * right) * (1 - below) + (plane[far] * (1 - right) + plane[far + beside] * right) * below;
      }
    return moved;
  }

  /** Mean of each 3×3 neighbourhood; the border is repeated. */
  private mean(plane: Float32Array): Float32Array {
    const { width, height } = this, rows = new Float32Array(width * height), mean = new Float32Array(width * height);
    for (let y = 0, at = 0; y < height; y++)
      for (let x = 0; x < width; x++, at++) rows[at] = plane[x ? at - 1 : at] + plane[at] + plane[x + 1 < width ? at + 1 : at];
    for (let y = 0, at = 0; y < height; y++)
      for (let x = 0; x < width; x++, at++) mean[at] = (rows[y ? at - width : at] + rows[at] + rows[y + 1 < height ? at + width : at]) / 9;
    return mean;
  }
}

function settle(flow: Flow, threshold: number): void {
  for (let at = 0; at < flow.u.length; at++) {
    const share = Math.min(Math.max(Math.hypot(flow.u[at], flow.v[at]) / threshold - 1, 0), 1);
    flow.u[at] *= share;
    flow.v[at] *= share;
  }
}
