/** What each quality means for a video, how long it takes on this device, and which one to choose. */
import type { Quality } from "../../ui/backend.ts";
import type { Sizes } from "./compositor.ts";
import type { Renderer } from "./gl.ts";
import type { Size } from "./styles.ts";

/** Shorter side of a result, in pixels, at most. */
export const LARGEST = 1080;
/** Shorter side of a draft at most, and the number of pixels that its model sees. */
const DRAFT_SIDE = 540,
  DRAFT_PIXELS = 640 * 360;
/** Longer side of the optical flow, in pixels. */
const FLOW_SIDE = 320;
/** The automatic quality is the best one that takes at most this many times the video's length, or this many seconds. */
const PATIENCE = 6,
  PATIENCE_S = 20;

const KEYFRAMES = {
  draft: { interval: 3, tolerance: 0.04 },
  standard: { interval: 2, tolerance: 0.003 },
  best: { interval: 1, tolerance: 0 },
};

export interface Plan extends Sizes {
  quality: Quality;
  /** Frames from one keyframe to the next. The model runs on keyframes, and the others are interpolated. */
  interval: number;
  /** If optical flow fails for a larger share of a frame than this, the model runs on it after all. */
  tolerance: number;
  /** What composites: "none" is JavaScript. */
  renderer: Renderer;
}

/** Milliseconds measured with a draft plan. */
export interface Timing {
  plan: Plan;
  /** One run of the model. */
  model: number;
  /** Share of the frames on which it ran. */
  modelShare: number;
  /** All else, for one frame. */
  rest: number;
}

/**
 * @param size the shorter side of the result; null leaves it to the quality
 * @param inferenceSize the shorter side at which the style runs; null for any
 * @param nearly a video up to this many times `inferenceSize` is stylized at its own size
 */
export function makePlan(
  source: Size,
  quality: Quality,
  size: number | null,
  inferenceSize: number | null,
  nearly: number,
  renderer: Renderer,
): Plan {
  const short = Math.min(source.width, source.height),
    draft = quality === "draft";
  const seen = Math.min(
    inferenceSize ?? LARGEST,
    draft ? Math.min(DRAFT_SIDE, short * Math.sqrt(DRAFT_PIXELS / (source.width * source.height))) : LARGEST,
  );
  let side = Math.min(short, LARGEST, size ?? (draft ? DRAFT_SIDE : LARGEST));
  const upscales =
    side > nearly * seen && (renderer === "gpu" || (renderer === "software" && !(draft && size === null)));
  // Only WebGL upscales. Without it, a size that the user chose is the inference size too.
  if (!upscales && side > nearly * seen && size === null) side = seen;
  const output = fitted(source, side),
    inference = upscales ? fitted(source, seen) : output;
  const scale = Math.min(1, FLOW_SIDE / Math.max(inference.width, inference.height));
  const small = {
    width: Math.max(8, Math.round(inference.width * scale)),
    height: Math.max(8, Math.round(inference.height * scale)),
  };
  return {
    quality,
    output,
    inference,
    small,
    ...KEYFRAMES[quality],
    renderer: renderer === "software" && !upscales ? "none" : renderer,
  };
}

/** A size whose shorter side is at most `side`, with even sides. */
export function fitted({ width, height }: Size, side: number): Size {
  const scale = Math.min(1, side / Math.min(width, height));
  return {
    width: 2 * Math.max(1, Math.round((width * scale) / 2)),
    height: 2 * Math.max(1, Math.round((height * scale) / 2)),
  };
}

/** Seconds for one frame. The factors are ratios measured in Chromium; `web/measure.py` prints estimate and result. */
export function secondsPerFrame(plan: Plan, timing: Timing): number {
  const larger = (size: "inference" | "output") => area(plan[size]) / area(timing.plan[size]);
  const modelShare = Math.min(1, timing.modelShare * { draft: 1.1, standard: 2.2, best: 3 }[plan.quality]);
  // Optical flow costs the same at every size, and the timing leaves out the encoder.
  const rest = 0.55 + { gpu: 0.15, none: 0.7, software: 3 }[plan.renderer] * larger("output");
  return (timing.model * larger("inference") * modelShare + timing.rest * rest) / 1000;
}

/** The best quality that is fast enough for a video of this length. */
export function chooseQuality(videoSeconds: number, secondsWith: (quality: Quality) => number): Quality {
  return (
    (["best", "standard"] as const).find(
      quality => secondsWith(quality) <= Math.max(PATIENCE_S, PATIENCE * videoSeconds),
    ) ?? "draft"
  );
}

function area({ width, height }: Size): number {
  return width * height;
}
