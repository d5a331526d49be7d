/**
 * Deflickering and frame interpolation, decided on a small image of the source: a simpler `scenivid.stages.deflicker`.
 *
 * The result is a field that says where each pixel lies in another frame, and how far that frame is trusted there. A
 * compositor applies it at full size.
 */
import { flowBetween, pyramid, type Flow, type Pyramid } from "./motion.ts";
import type { Rates, Size } from "./styles.ts";

/** Unexplained difference, in [0, 1], at which trust has fallen to 1/e. */
const DOUBT = 0.03;
/** Error of the flow, in pixels, that is forgiven. */
const MISPLACED_PX = 0.35;
/** Difference between the light now and that of the history, in [0, 1], at which trust has fallen to 1/e. */
const LIGHT = 0.05;
/** Share of a frame that must be found in the one before: below it a shot begins. */
const LEAST_FOUND = 0.2;
/** Share of a frame that must be found in a keyframe for it to be interpolated from that keyframe. */
const LEAST_INTERPOLATED = 0.7;
/** Flow below this is noise, so that still places are never resampled; in pixels of the inference size. */
const STILL_PX = 0.08;
/** Changes of brightness up to this come from the codec and are ignored, in [0, 1]. */
const FLICKER = 0.012;

/** Four numbers for each small pixel: the flow to another frame in small pixels, its weight, and a change of brightness. */
export type Field = Float32Array;

/** What is known about one frame. */
export interface Analysis {
  rgb: Float32Array[];
  pyramid: Pyramid;
  /** Local mean of the gradient's magnitude. */
  slope: Float32Array;
}

/** A frame, found in another one. */
export interface Match {
  flow: Flow;
  /** 1 where the flow explains the frame, falling to 0. */
  trust: Float32Array;
  /** Mean of `trust`. */
  found: number;
  /** How much brighter the frame is than the other one. */
  brighter: Float32Array;
}

export class Coherence {
  /** RGB of the light that the history was stylized under, and the frames for which each pixel has been in view. */
  private history: Float32Array[] = [];
  private readonly width: number;
  private readonly height: number;
  private readonly rates: Rates;
  private readonly enlarged: number;

  /** @param enlarged the ratio of the inference size to `small` */
  constructor(small: Size, enlarged: number, rates: Rates) {
    [this.width, this.height, this.enlarged, this.rates] = [small.width, small.height, enlarged, rates];
  }

  analyse(rgba: Uint8Array): Analysis {
    const { width, height } = this,
      size = width * height;
    const [red, green, blue, grey, slope] = this.planes(5),
      rgb = [red, green, blue];
    for (let at = 0; at < size; at++) {
      red[at] = rgba[4 * at] / 255;
      green[at] = rgba[4 * at + 1] / 255;
      blue[at] = rgba[4 * at + 2] / 255;
      grey[at] = 255 * (0.299 * red[at] + 0.587 * green[at] + 0.114 * blue[at]);
    }
    for (const plane of rgb)
      for (let y = 0, at = 0; y < height; y++)
        for (let x = 0; x < width; x++, at++) {
          const across = x + 1 < width ? plane[at + 1] - plane[at] : 0,
            down = y + 1 < height ? plane[at + width] - plane[at] : 0;
          slope[at] += across * across + down * down;
        }
    for (let at = 0; at < size; at++) slope[at] = Math.sqrt(slope[at] / 3);
    return { rgb, pyramid: pyramid(grey, width, height), slope: this.mean(slope) };
  }

  /** Null if there is a scene cut between the frames. */
  match(frame: Analysis, other: Analysis): Match | null {
    const rough = flowBetween(frame.pyramid, other.pyramid),
      size = this.width * this.height;
    // Steps in the flow from one patch to the next would fray moving edges.
    const flow = { ...rough, u: this.mean(rough.u), v: this.mean(rough.v) };
    settle(flow, STILL_PX / this.enlarged);
    const moved = this.warp(other.rgb, flow),
      [difference, brighter] = this.planes(2);
    for (let channel = 0; channel < 3; channel++)
      for (let at = 0, here = frame.rgb[channel], there = moved[channel]; at < size; at++) {
        difference[at] += Math.abs(here[at] - there[at]) / 3;
        brighter[at] += (here[at] - there[at]) / 3;
      }
    const error = this.mean(difference),
      trust = difference;
    // A third of most images is smooth enough to hold nothing but noise.
    const quiet = Float32Array.from({ length: Math.ceil(size / 23) }, (_, at) => error[23 * at]).sort();
    const noise = Math.min(quiet[Math.floor(quiet.length / 3)] / 0.8, 0.03);
    let found = 0;
    for (let at = 0; at < size; at++) {
      const unexplained = (error[at] - 1.5 * noise - MISPLACED_PX * frame.slope[at]) / DOUBT;
      found += (trust[at] = unexplained > 0 ? Math.exp(-unexplained * unexplained) : 1) / size;
    }
    if (found < LEAST_FOUND) return null;
    const around = this.mean(trust);
    for (let at = 0; at < size; at++) trust[at] = Math.min(trust[at], around[at]);
    return { flow, trust, found, brighter };
  }

  /**
   * How to interpolate a frame from a later keyframe; null if the model has to run on it.
   *
   * @param previous the frame's match with the one before, whose history fills in what the keyframe lacks
   * @param tolerance largest share of the frame that may be missing from both
   */
  interpolation(frame: Analysis, keyframe: Analysis, previous: Match, tolerance: number): Field | null {
    const match = this.match(frame, keyframe),
      size = this.width * this.height;
    if (!match || match.found < LEAST_INTERPOLATED) return null;
    const { flow, trust } = match,
      brighter = this.mean(this.mean(match.brighter)),
      field = new Float32Array(4 * size);
    let missing = 0;
    for (let at = 0; at < size; at++) {
      if (trust[at] < 0.5 && previous.trust[at] < 0.5) missing++;
      field[4 * at] = flow.u[at];
      field[4 * at + 1] = flow.v[at];
      field[4 * at + 2] = Math.min(1, 1.1 * trust[at]);
      field[4 * at + 3] = brighter[at] - Math.max(-FLICKER, Math.min(FLICKER, brighter[at]));
    }
    return missing > tolerance * size ? null : field;
  }

  /**
   * How much of the history the next frame keeps; null where a shot begins. Call it once for each frame, in order.
   *
   * Keyframes and interpolated frames enter the mean at the same rate, so the keyframe interval doesn't show as a pulse.
   */
  step(frame: Analysis, previous: Match | null, interpolation: Field | null): Field | null {
    const size = this.width * this.height,
      now = [...frame.rgb.map(plane => this.mean(plane)), new Float32Array(size).fill(1)];
    const before = previous && this.warp(this.history, previous.flow);
    this.history = now;
    if (!before) return null;
    const {
        flow: { u, v },
        trust,
      } = previous,
      [red, green, blue, age] = now,
      [oldRed, oldGreen, oldBlue, oldAge] = before;
    const { still, moving, moving_px, oldest } = this.rates,
      field = new Float32Array(4 * size);
    for (let at = 0; at < size; at++) {
      const change =
        (Math.abs(red[at] - oldRed[at]) + Math.abs(green[at] - oldGreen[at]) + Math.abs(blue[at] - oldBlue[at])) /
        (3 * LIGHT);
      const believed = Math.sqrt(trust[at]) * Math.exp(-change * change);
      age[at] = Math.min(Math.max(oldAge[at], 1) * believed + 1, oldest);
      const speed = (this.enlarged * Math.sqrt(u[at] * u[at] + v[at] * v[at])) / moving_px;
      const rate = speed >= 1 ? moving : speed ? still * (moving / still) ** speed : still;
      const keep = believed * (1 - Math.max(1 / age[at], rate) * (interpolation ? interpolation[4 * at + 2] : 1));
      red[at] += keep * (oldRed[at] - red[at]);
      green[at] += keep * (oldGreen[at] - green[at]);
      blue[at] += keep * (oldBlue[at] - blue[at]);
      field[4 * at] = u[at];
      field[4 * at + 1] = v[at];
      field[4 * at + 2] = keep;
    }
    return field;
  }

  private planes(count: number): Float32Array[] {
    return Array.from({ length: count }, () => new Float32Array(this.width * this.height));
  }

  /** Planes fetched along a flow, bilinearly; the border is repeated. */
  private warp(planes: Float32Array[], { u, v }: Flow): Float32Array[] {
    const { width, height } = this,
      moved = this.planes(planes.length);
    for (let y = 0, at = 0; y < height; y++)
      for (let x = 0; x < width; x++, at++) {
        const wide = Math.min(Math.max(x + u[at], 0), width - 1),
          tall = Math.min(Math.max(y + v[at], 0), height - 1);
        const left = wide | 0,
          top = tall | 0,
          right = wide - left,
          below = tall - top;
        const near = top * width + left,
          far = near + (below ? width : 0),
          beside = right ? 1 : 0;
        for (let index = 0; index < planes.length; index++) {
          const plane = planes[index];
          moved[index][at] =
            (plane[near] * (1 - right) + plane[near + beside] * right) * (1 - below) +
            (plane[far] * (1 - right) + plane[far + beside] * right) * below;
        }
      }
    return moved;
  }

  /** Mean of each 3×3 neighbourhood; the border is repeated. */
  private mean(plane: Float32Array): Float32Array {
    const { width, height } = this,
      mean = new Float32Array(width * height);
    for (let y = 0, at = 0; y < height; y++) {
      const up = y ? -width : 0,
        down = y + 1 < height ? width : 0;
      let here = plane[at + up] + plane[at] + plane[at + down],
        left = here;
      for (let x = 0; x < width; x++, at++) {
        const right = x + 1 < width ? plane[at + 1 + up] + plane[at + 1] + plane[at + 1 + down] : here;
        mean[at] = (left + here + right) / 9;
        left = here;
        here = right;
      }
    }
    return mean;
  }
}

function settle({ u, v }: Flow, threshold: number): void {
  for (let at = 0; at < u.length; at++) {
    const share = Math.min(Math.max(Math.sqrt(u[at] * u[at] + v[at] * v[at]) / threshold - 1, 0), 1);
    u[at] *= share;
    v[at] *= share;
  }
}
