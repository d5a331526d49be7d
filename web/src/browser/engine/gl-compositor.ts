/** The compositor in WebGL. It can upscale the model's output, with the source as a guide. */
import type { Field } from "./coherence.ts";
import { SETTLED, type Compositor, type Finish, type Image, type Sizes } from "./compositor.ts";
import { Graphics, type Pass, type Texture } from "./gl.ts";
import type { Colours } from "./looks.ts";
import type { Planes } from "./model.ts";
import { COLOUR, GATHER, INTERPOLATE, RESIZE, shaders, STEADY, type Shaders } from "./shaders.ts";
import type { Engine, Size } from "./styles.ts";

interface Frame {
  source: Texture;
  /** The source at the inference size. */
  guide: Texture;
  styled: Texture;
}

type Passes = Record<keyof Shaders | "resize" | "gather" | "colour" | "interpolate" | "steady", Pass>;

/** All compositors share one context, until the browser drops it. */
let shared: { graphics: Graphics; passes: Passes } | null = null;

export class GlCompositor implements Compositor<Frame> {
  private readonly graphics: Graphics;
  private readonly passes: Passes;
  private readonly sizes: Sizes;
  private readonly engine: Engine;
  /** Textures that every frame reuses, by name. */
  private readonly scratch = new Map<string, Texture>();
  private readonly frames = new Set<Frame>();
  private finished = 0;

  /** @throws Error where the browser has no WebGL 2 */
  constructor(sizes: Sizes, engine: Engine) {
    if (!shared || shared.graphics.lost) {
      const graphics = new Graphics();
      const sources = {
        ...shaders(engine),
        resize: RESIZE,
        gather: GATHER,
        colour: COLOUR,
        interpolate: INTERPOLATE,
        steady: STEADY,
      };
      shared = {
        graphics,
        passes: Object.fromEntries(
          Object.entries(sources).map(([name, source]) => [name, graphics.pass(source)]),
        ) as Passes,
      };
    }
    [this.graphics, this.passes, this.sizes, this.engine] = [shared.graphics, shared.passes, sizes, engine];
  }

  load(image: Image): Frame {
    const { graphics } = this,
      { output, inference } = this.sizes;
    const source = this.upload(graphics.texture(output.width, output.height, graphics.gl.RGBA8), image);
    const guide =
      inference === output
        ? source
        : this.resize(source, graphics.texture(inference.width, inference.height, graphics.gl.RGBA8));
    const frame = { source, guide, styled: graphics.texture(inference.width, inference.height) };
    this.frames.add(frame);
    return frame;
  }

  pixels({ source, guide }: Frame, size: "inference" | "small"): Uint8Array {
    return this.graphics.read(
      size === "inference"
        ? guide
        : this.resize(source, this.texture("small", this.sizes.small, this.graphics.gl.RGBA8)),
    );
  }

  grade({ guide, styled }: Frame, output: Planes, { table, nodes, kept }: Colours): void {
    const { gl } = this.graphics,
      { values, channels, width, height } = output;
    const planes = this.texture("planes", output, gl.R32F, channels);
    gl.bindTexture(gl.TEXTURE_2D_ARRAY, planes.handle);
    gl.texSubImage3D(gl.TEXTURE_2D_ARRAY, 0, 0, 0, 0, width, height, channels, gl.RED, gl.FLOAT, values);
    if (!table) return this.passes.gather([styled], { planes, count: channels });
    const look = this.texture("look", { width: nodes, height: nodes }, gl.RGB8, nodes, gl.TEXTURE_3D);
    gl.bindTexture(gl.TEXTURE_3D, look.handle);
    gl.texSubImage3D(gl.TEXTURE_3D, 0, 0, 0, 0, nodes, nodes, nodes, gl.RGB, gl.UNSIGNED_BYTE, table);
    this.passes.colour([styled], { planes, count: channels, guide, look, kept });
  }

  interpolate({ guide, styled }: Frame, keyframe: Frame, field: Field): void {
    this.passes.interpolate([styled], {
      guide,
      keyStyled: keyframe.styled,
      keyGuide: keyframe.guide,
      carried: this.field(field),
    });
  }

  finish(
    { source, guide, styled }: Frame,
    kept: Field | null,
    { ink, share: strength }: Finish,
    encoded: VideoFrame | null,
  ): OffscreenCanvas {
    const { passes, graphics } = this,
      { canvas, gl } = graphics,
      { output, inference } = this.sizes;
    const [past, painted] = [this.finished, ++this.finished].map(index => this.texture(`mean ${index % 2}`, inference));
    const carried = this.field(kept),
      settled = kept && encoded ? SETTLED : 0;
    const shown = settled ? this.upload(this.texture("shown", output, gl.RGBA8), encoded!) : source;
    passes.steady([painted], { styled, past, carried });
    if (canvas.width !== output.width || canvas.height !== output.height)
      [canvas.width, canvas.height] = [output.width, output.height];
    if (inference === output) passes.compose(null, { source, painted, ink, strength, carried, shown, settled });
    else {
      const [share, most] = this.engine.finish.around;
      const reach = Math.min(most, Math.max(1, Math.round((share * output.height) / inference.height)));
      const gain = this.texture("gain", {
        width: Math.ceil(inference.width / 2),
        height: Math.ceil(inference.height / 2),
      });
      const base = this.texture("base", inference);
      const [image, lower, upper] = ["large", "lower", "upper"].map(name => this.texture(name, output, gl.RGBA8));
      passes.fit([gain], { painted, guide });
      passes.base([base], { painted, guide, gain });
      passes.enlarge([image], { source, painted, gain, base, ink });
      passes.range([lower, upper], { image, reach });
      passes.crisp(null, { source, image, lower, upper, reach, strength, carried, shown, settled });
    }
    graphics.check();
    return canvas;
  }

  release(frame: Frame): void {
    this.frames.delete(frame);
    this.graphics.forget(frame.source, frame.guide, frame.styled);
  }

  close(): void {
    for (const frame of this.frames) this.release(frame);
    this.graphics.forget(...this.scratch.values());
  }

  private texture(name: string, { width, height }: Size, format?: number, layers?: number, kind?: number): Texture {
    if (!this.scratch.has(name)) this.scratch.set(name, this.graphics.texture(width, height, format, layers, kind));
    return this.scratch.get(name)!;
  }

  private field(values: Field | null): Texture {
    const { gl } = this.graphics,
      { width, height } = this.sizes.small,
      texture = this.texture("field", this.sizes.small, gl.RGBA32F);
    gl.bindTexture(gl.TEXTURE_2D, texture.handle);
    gl.texSubImage2D(
      gl.TEXTURE_2D,
      0,
      0,
      0,
      width,
      height,
      gl.RGBA,
      gl.FLOAT,
      values ?? new Float32Array(4 * width * height),
    );
    return texture;
  }

  private upload(texture: Texture, image: Image): Texture {
    const { gl } = this.graphics;
    gl.bindTexture(gl.TEXTURE_2D, texture.handle);
    gl.texSubImage2D(gl.TEXTURE_2D, 0, 0, 0, gl.RGBA, gl.UNSIGNED_BYTE, image);
    return texture;
  }

  private resize(image: Texture, into: Texture): Texture {
    // Enough bilinear samples a side to cover each pixel of the smaller image.
    const times = Math.max(image.width / into.width, image.height / into.height);
    this.passes.resize([into], { image, taps: Math.max(1, Math.ceil(times / 2)) });
    return into;
  }
}
