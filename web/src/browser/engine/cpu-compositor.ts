/**
 * The compositor for devices without a GPU, with the formulas of `shaders.ts`. It is several times faster than a
 * browser's software WebGL, but doesn't upscale.
 */
import type { Field } from "./coherence.ts";
import { GHOST, SETTLED, type Compositor, type Finish, type Image, type Sizes } from "./compositor.ts";
import type { Colours } from "./looks.ts";
import type { Planes } from "./model.ts";
import type { Engine, Size } from "./styles.ts";

interface Frame {
  source: Uint8Array;
  /** RGB and the line field, interleaved, in [0, 1]. */
  styled: Float32Array;
}

export class CpuCompositor implements Compositor<Frame> {
  private readonly size: Size;
  private readonly small: Size;
  private readonly ink: Engine["ink"];
  private readonly context: OffscreenCanvasRenderingContext2D;
  private readonly smallContext: OffscreenCanvasRenderingContext2D;
  private readonly result: ImageData;
  /** Four numbers a pixel: the running mean of the stylized frames, a field at full size, and two scratch images. */
  private readonly mean: Float32Array;
  private readonly field: Float32Array;
  private readonly input: Float32Array;
  private readonly moved: Float32Array;

  constructor({ output, small }: Sizes, { ink }: Engine) {
    [this.size, this.small, this.ink] = [output, small, ink];
    [this.context, this.smallContext] = [output, small].map(({ width, height }) =>
      new OffscreenCanvas(width, height).getContext("2d", { alpha: false, willReadFrequently: true })!,
    );
    this.smallContext.imageSmoothingQuality = "medium";
    this.result = new ImageData(output.width, output.height);
    this.result.data.fill(255);
    [this.mean, this.field, this.input, this.moved] = [0, 0, 0, 0].map(() => new Float32Array(this.result.data.length));
  }

  load(image: Image): Frame {
    return { source: read(this.context, image), styled: new Float32Array(this.mean.length) };
  }

  pixels({ source }: Frame, size: "inference" | "small"): Uint8Array {
    if (size === "inference") return source;
    this.result.data.set(source);
    this.context.putImageData(this.result, 0, 0);
    return read(this.smallContext, this.context.canvas);
  }

  grade(
    { source, styled }: Frame,
    { values, channels, width: row, height: rows }: Planes,
    { table, nodes, kept }: Colours,
  ): void {
    const { width, height } = this.size,
      plane = row * rows;
    for (let channel = 0; channel < Math.min(channels, 4); channel++) {
      const own = channel < 3 ? kept : 0;
      for (let y = 0, at = channel; y < height; y++)
        for (let x = 0, from = channel * plane + y * row; x < width; x++, from++, at += 4)
          styled[at] = (1 - own) * clamp(values[from], 1) + (own / 255) * source[at];
    }
    if (table) lookUp(styled, table, nodes);
  }

  interpolate({ source, styled }: Frame, keyframe: Frame, small: Field): void {
    const { field, input, moved, size } = this;
    enlarge(small, this.small, field, size);
    warp(keyframe.styled, field, styled, size, NaN);
    input.set(keyframe.source);
    warp(input, field, moved, size, NaN);
    for (let at = 0; at < styled.length; at += 4) {
      const alike = likeness(
        (source[at] - moved[at]) / 255,
        (source[at + 1] - moved[at + 1]) / 255,
        (source[at + 2] - moved[at + 2]) / 255,
      );
      const trust = field[at + 2] * alike,
        brighter = trust * field[at + 3],
        doubt = (1 - trust) / 255;
      for (let index = at; index < at + 3; index++) styled[index] += brighter + doubt * (source[index] - moved[index]);
      if (trust < 0.5) styled[at + 3] *= 2 * trust;
    }
  }

  finish(
    { source, styled }: Frame,
    kept: Field | null,
    { ink, share }: Finish,
    encoded: VideoFrame | null,
  ): OffscreenCanvas {
    const { mean, field, input, moved, size } = this,
      { data } = this.result;
    if (kept) {
      enlarge(kept, this.small, field, size);
      warp(mean, field, moved, size, 0);
      for (let at = 0; at < mean.length; at += 4) {
        const red = moved[at] - styled[at],
          green = moved[at + 1] - styled[at + 1],
          blue = moved[at + 2] - styled[at + 2];
        const keep = field[at + 2] * likeness(red, green, blue);
        mean[at] = styled[at] + keep * red;
        mean[at + 1] = styled[at + 1] + keep * green;
        mean[at + 2] = styled[at + 2] + keep * blue;
        mean[at + 3] = mix(styled[at + 3], moved[at + 3], keep);
      }
    } else mean.set(styled);
    const settled = kept && encoded ? SETTLED : 0;
    if (settled) {
      input.set(read(this.context, encoded!));
      warp(input, field, moved, size, 0);
    }
    const { tint, local } = this.ink;
    const drawn = (at: number, line: number, tint: number) =>
      mix(source[at], 255 * mean[at] * (1 - line * (1 - tint - local * mean[at])), share);
    for (let at = 0; at < data.length; at += 4) {
      const line = clamp(ink * mean[at + 3], 1),
        red = drawn(at, line, tint[0]),
        green = drawn(at + 1, line, tint[1]),
        blue = drawn(at + 2, line, tint[2]);
      const keep =
        settled *
        field[at + 2] *
        likeness((moved[at] - red) / 255, (moved[at + 1] - green) / 255, (moved[at + 2] - blue) / 255);
      data[at] = mix(red, moved[at], keep);
      data[at + 1] = mix(green, moved[at + 1], keep);
      data[at + 2] = mix(blue, moved[at + 2], keep);
    }
    this.context.putImageData(this.result, 0, 0);
    return this.context.canvas;
  }

  release(): void {}

  close(): void {}
}

/** An image as RGBA bytes, at the size of the context's canvas. */
function read(context: OffscreenCanvasRenderingContext2D, image: CanvasImageSource): Uint8Array {
  const { width, height } = context.canvas;
  context.clearRect(0, 0, width, height);
  context.drawImage(image, 0, 0, width, height);
  return new Uint8Array(context.getImageData(0, 0, width, height).data.buffer);
}

/** Applies a 3D LUT to the first three of every four numbers, trilinearly. */
function lookUp(image: Float32Array, table: Uint8Array, nodes: number): void {
  const last = nodes - 1,
    down = 3 * nodes,
    deep = down * nodes;
  for (let at = 0; at < image.length; at += 4) {
    const red = last * image[at],
      green = last * image[at + 1],
      blue = last * image[at + 2];
    const i = Math.min(red | 0, last - 1),
      j = Math.min(green | 0, last - 1),
      k = Math.min(blue | 0, last - 1);
    const r = red - i,
      g = green - j,
      b = blue - k;
    for (let channel = 0, near = 3 * i + down * j + deep * k; channel < 3; channel++, near++) {
      const far = near + deep;
      const front = mix(mix(table[near], table[near + 3], r), mix(table[near + down], table[near + down + 3], r), g);
      const back = mix(mix(table[far], table[far + 3], r), mix(table[far + down], table[far + down + 3], r), g);
      image[at + channel] = mix(front, back, b) / 255;
    }
  }
}

/** Resizes a field bilinearly, and scales its flow to the new size. */
function enlarge(field: Field, from: Size, into: Field, { width, height }: Size): void {
  const across = width / from.width,
    down = height / from.height,
    length = 4 * from.width;
  const row = new Float32Array(length + 4),
    scale = Float32Array.of(across, down, 1, 1);
  const columns = Float32Array.from({ length: width }, (_, x) => clamp((x + 0.5) / across - 0.5, from.width - 1));
  for (let y = 0, at = 0; y < height; y++) {
    const tall = clamp((y + 0.5) / down - 0.5, from.height - 1),
      below = tall - (tall | 0);
    const near = (tall | 0) * length,
      far = below ? near + length : near;
    for (let index = 0; index < length; index++)
      row[index] = scale[index & 3] * mix(field[near + index], field[far + index], below);
    for (let x = 0; x < width; x++, at += 4) {
      const left = 4 * (columns[x] | 0),
        right = columns[x] - (columns[x] | 0);
      into[at] = mix(row[left], row[left + 4], right);
      into[at + 1] = mix(row[left + 1], row[left + 5], right);
      into[at + 2] = mix(row[left + 2], row[left + 6], right);
      into[at + 3] = mix(row[left + 3], row[left + 7], right);
    }
  }
}

/** Fetches four channels along a field's flow with a Catmull-Rom filter, except where its weight equals `skipped`. */
function warp(image: Float32Array, field: Field, into: Float32Array, { width, height }: Size, skipped: number): void {
  const weights = new Float64Array(4),
    rows = Int32Array.from({ length: height + 3 }, (_, y) => 4 * width * clamp(y - 1, height - 1));
  for (let y = 0, at = 0; y < height; y++)
    for (let x = 0; x < width; x++, at += 4) {
      if (field[at + 2] === skipped) continue;
      let red = 0,
        green = 0,
        blue = 0,
        line = 0;
      if (field[at] === 0 && field[at + 1] === 0) {
        red = image[at];
        green = image[at + 1];
        blue = image[at + 2];
        line = image[at + 3];
      } else {
        const wide = clamp(x + field[at], width - 1),
          tall = clamp(y + field[at + 1], height - 1);
        const left = wide | 0,
          top = tall | 0,
          f = wide - left,
          g = tall - top;
        const a = f * (-0.5 + f * (1 - 0.5 * f)),
          b = 1 + f * f * (-2.5 + 1.5 * f),
          d = f * f * (-0.5 + 0.5 * f),
          c = 1 - a - b - d;
        const before = left ? -4 : 0,
          after = left + 1 < width ? 4 : 0,
          beyond = left + 2 < width ? 8 : after;
        weights[0] = g * (-0.5 + g * (1 - 0.5 * g));
        weights[1] = 1 + g * g * (-2.5 + 1.5 * g);
        weights[2] = g * (0.5 + g * (2 - 1.5 * g));
        weights[3] = g * g * (-0.5 + 0.5 * g);
        for (let tap = 0; tap < 4; tap++) {
          const weight = weights[tap],
            q = rows[top + tap] + 4 * left,
            p = q + before,
            r = q + after,
            s = q + beyond;
          red += weight * (a * image[p] + b * image[q] + c * image[r] + d * image[s]);
          green += weight * (a * image[p + 1] + b * image[q + 1] + c * image[r + 1] + d * image[s + 1]);
          blue += weight * (a * image[p + 2] + b * image[q + 2] + c * image[r + 2] + d * image[s + 2]);
          line += weight * (a * image[p + 3] + b * image[q + 3] + c * image[r + 3] + d * image[s + 3]);
        }
      }
      into[at] = red;
      into[at + 1] = green;
      into[at + 2] = blue;
      into[at + 3] = line;
    }
}

/** 1 for no difference of colour, falling to 0 at `GHOST` in each channel. */
function likeness(red: number, green: number, blue: number): number {
  return 1 - clamp((red * red + green * green + blue * blue) * (1 / (3 * GHOST * GHOST)), 1);
}

function mix(one: number, other: number, share: number): number {
  return one + share * (other - one);
}

/** Between 0 and `most`; faster than `Math.min` and `Math.max`. */
function clamp(value: number, most: number): number {
  return value < 0 ? 0 : value > most ? most : value;
}
