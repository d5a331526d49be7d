/** The work on a frame's pixels before and after the model, which runs in WebGL or, without a GPU, in JavaScript. */
import type { Field } from "./coherence.ts";
import type { Colours } from "./looks.ts";
import type { Planes } from "./model.ts";
import type { Size } from "./styles.ts";

export type Image = ImageBitmap | VideoFrame;

export interface Sizes {
  /** Of the images that are loaded, and of the result. */
  output: Size;
  /** What the model sees. It is the same object as `output` if nothing is upscaled. */
  inference: Size;
  /** Of the optical flow. */
  small: Size;
}

export interface Finish {
  /** Darkness of the outlines, 0 to 1. */
  ink: number;
  /** Share of the stylized image in the result, 0 to 1. */
  share: number;
}

/** Share of the previous frame, as it was encoded, in pixels whose history is fully kept; see `encoder.ts`. */
export const SETTLED = 0.7;
/** Difference of colour, in [0, 1], from which on a pixel's history is a ghost: the flow is too coarse for fine edges. */
export const GHOST = 0.25;

/** Holds the history of one video. `Frame` is a loaded frame, which only its compositor can read. */
export interface Compositor<Frame = unknown> {
  /** The caller may close `image` afterwards. */
  load(image: Image): Frame;
  /** The source as RGBA bytes. */
  pixels(frame: Frame, size: "inference" | "small"): Uint8Array;
  /** Stylizes a frame with the model's output. */
  grade(frame: Frame, planes: Planes, colours: Colours): void;
  /**
   * Stylizes a frame with a graded keyframe K whose source is S. With the field's flow f, trust t and brightness b:
   * K(x + f) + t b + (1 − t) (source − S(x + f)). Outlines fade out below half trust.
   * The field is too coarse for small text, so t also falls to 0 where the two sources differ by `GHOST`.
   */
  interpolate(frame: Frame, keyframe: Frame, field: Field): void;
  /**
   * Blends a stylized frame with the history, and draws it. The canvas may be shared: copy it before the next `await`.
   *
   * @param kept null where a shot begins
   * @param encoded the previous frame as the video shows it, if that is known
   */
  finish(frame: Frame, kept: Field | null, finish: Finish, encoded: VideoFrame | null): OffscreenCanvas;
  release(frame: Frame): void;
  /** Releases the history and all frames. */
  close(): void;
}
