/** A frame's way on the graphics card: shrunk for the network, steadied with its past, brought to full size. */
import { LONG_SIDE, type Carried } from "./coherence.ts";
import { Graphics, type Pass, type Texture } from "./gl.ts";
import type { Colours } from "./looks.ts";
import { COLOUR, GATHER, RESIZE, shaders, STEADY, type Shaders } from "./shaders.ts";
import { paintingSize, type Engine, type Size, type Style } from "./styles.ts";

/** A picture as the network takes it. */
export interface Planes extends Size {
  /** [channels, height, width], in [0, 1]. */
  values: Float32Array;
  channels: number;
}

/** Share of the frame before, as it is shown, in what moved with the camera and is sure. */
const SETTLED = 0.7;

export class Compositor {
  readonly graphics = new Graphics();
  private readonly passes: Record<keyof Shaders | "resize" | "gather" | "colour" | "steady", Pass>;
  private readonly engine: Engine;
  private held: Held | null = null;

  /** @throws Error where the browser has no WebGL 2 */
  constructor(engine: Engine) {
    this.engine = engine;
    const sources = { ...shaders(engine), resize: RESIZE, gather: GATHER, colour: COLOUR, steady: STEADY };
    const compiled = Object.entries(sources).map(([name, source]) => [name, this.graphics.pass(source)]);
    this.passes = Object.fromEntries(compiled);
  }

  /** Where finished frames are. */
  get canvas(): OffscreenCanvas {
    return this.graphics.canvas;
  }

  /** Take a frame; what is remembered of those before it is kept as long as size and style are the same. */
  load(image: TexImageSource, frame: Size, style: Style): void {
    if (this.held?.style !== style || this.held.frame.width !== frame.width || this.held.frame.height !== frame.height) {
      this.held?.forget();
      this.held = new Held(this.graphics, frame, style, this.engine);
      [this.canvas.width, this.canvas.height] = [frame.width, frame.height];
    }
    this.fill(this.held.source, image);
  }

  /** The frame as the network wants it. */
  seen(): Planes {
    const { source, guide, frame, painted, style } = this.held!;
    if (guide !== source) this.passes.resize([guide], { image: source, taps: taps(frame, painted) });
    const pixels = this.graphics.read(guide);
    const width = aligned(painted.width, style.multiple), height = aligned(painted.height, style.multiple), size = width * height;
    const values = new Float32Array(3 * size);
    for (let y = 0, at = 0; y < height; y++) {
      const row = painted.width * mirrored(y, painted.height);
      for (let x = 0; x < width; x++, at++) {
        const from = 4 * (row + (x < painted.width ? x : mirrored(x, painted.width)));
        values[at] = pixels[from] / 255;
        values[at + size] = pixels[from + 1] / 255;
        values[at + 2 * size] = pixels[from + 2] / 255;
      }
    }
    return { values, channels: 3, width, height };
  }

  /** The frame as motion is searched in it, 4 bytes a pixel. */
  small(): Uint8Array {
    return this.resized(this.held!.source, this.held!.small);
  }

  /** Size of `small`, and how much larger the painting is. */
  get smallSize(): Size & { enlarged: number } {
    const { small, painted } = this.held!;
    return { width: small.width, height: small.height, enlarged: painted.width / small.width };
  }

  /** Take what the network painted, colour it, and blend it with the past as far as that is `carried`. */
  paint({ values, channels, width, height }: Planes, { table, nodes, kept }: Colours, carried: Carried | null): void {
    const held = this.held!, { gl } = this.graphics;
    held.planes ??= this.graphics.texture(width, height, gl.R32F, channels);
    held.styled ??= this.graphics.texture(width, height);
    gl.bindTexture(gl.TEXTURE_2D_ARRAY, held.planes.handle);
    gl.texSubImage3D(gl.TEXTURE_2D_ARRAY, 0, 0, 0, 0, width, height, channels, gl.RED, gl.FLOAT, values);
    if (table) {
      held.look ??= this.graphics.texture(nodes, nodes, gl.RGB8, nodes, gl.TEXTURE_3D);
      gl.bindTexture(gl.TEXTURE_3D, held.look.handle);
      gl.texSubImage3D(gl.TEXTURE_3D, 0, 0, 0, 0, nodes, nodes, nodes, gl.RGB, gl.UNSIGNED_BYTE, table);
      this.passes.colour([held.styled], { planes: held.planes, count: channels, guide: held.guide, look: held.look, kept });
    } else this.passes.gather([held.styled], { planes: held.planes, count: channels });
    gl.bindTexture(gl.TEXTURE_2D, held.carried.handle);
    const { width: across, height: down } = held.small;
    gl.texSubImage2D(gl.TEXTURE_2D, 0, 0, 0, across, down, gl.RGBA, gl.FLOAT, carried ?? new Float32Array(4 * across * down));
    [held.mean, held.past] = [held.past, held.mean];
    this.passes.steady([held.mean], {
      styled: held.styled, past: held.past, carried: held.carried,
      part: [held.painted.width / width, held.painted.height / height],
    });
  }

  /**
   * Draw the painting onto the canvas, at the frame's size.
   *
   * @param before the frame before, as it is shown; what moved with the camera is drawn towards it
   */
  finish(strength: number, before: VideoFrame | null = null): void {
    const { frame, painted, source, mean, guide, gain, base, large, lower, upper, style, carried, shown } = this.held!;
    if (before) this.fill(shown, before);
    const still = { carried, shown, settled: before ? SETTLED : 0 };
    const { passes, engine } = this;
    if (!gain || !base || !large || !lower || !upper) {
      passes.compose(null, { source, painted: mean, ink: style.ink, strength, ...still });
      return;
    }
    const [share, most] = engine.finish.around;
    const reach = Math.min(most, Math.max(1, Math.round((share * frame.height) / painted.height)));
    passes.fit([gain], { painted: mean, guide });
    passes.base([base], { painted: mean, guide, gain });
    passes.enlarge([large], { source, painted: mean, gain, base, ink: style.ink });
    passes.range([lower, upper], { image: large, reach });
    passes.crisp(null, { source, image: large, lower, upper, reach, strength, ...still });
  }

  private fill({ handle }: Texture, image: TexImageSource): void {
    const { gl } = this.graphics;
    gl.bindTexture(gl.TEXTURE_2D, handle);
    gl.texSubImage2D(gl.TEXTURE_2D, 0, 0, 0, gl.RGBA, gl.UNSIGNED_BYTE, image);
  }

  private resized(source: Texture, size: Size): Uint8Array {
    const small = this.graphics.texture(size.width, size.height, this.graphics.gl.RGBA8);
    this.passes.resize([small], { image: source, taps: taps(source, size) });
    const pixels = this.graphics.read(small);
    this.graphics.forget(small);
    return pixels;
  }
}

/** The textures for frames of one size and style. */
class Held {
  readonly frame: Size;
  readonly style: Style;
  readonly painted: Size;
  readonly small: Size;
  readonly source: Texture;
  /** The finished frame before, as the film shows it. */
  readonly shown: Texture;
  readonly carried: Texture;
  mean: Texture;
  past: Texture;
  planes: Texture | null = null;
  styled: Texture | null = null;
  look: Texture | null = null;
  /** The source at the painting's size. */
  readonly guide: Texture;
  /** The rest only where the frame is larger than its painting. */
  readonly gain: Texture | null = null;
  readonly base: Texture | null = null;
  readonly large: Texture | null = null;
  readonly lower: Texture | null = null;
  readonly upper: Texture | null = null;
  private readonly graphics: Graphics;

  constructor(graphics: Graphics, frame: Size, style: Style, engine: Engine) {
    const { gl } = graphics;
    [this.graphics, this.frame, this.style] = [graphics, frame, style];
    const painted = (this.painted = paintingSize(frame, style, engine.finish.nearly));
    const scale = Math.min(1, LONG_SIDE / Math.max(painted.width, painted.height));
    this.small = { width: Math.max(8, Math.round(painted.width * scale)), height: Math.max(8, Math.round(painted.height * scale)) };
    this.source = graphics.texture(frame.width, frame.height, gl.RGBA8);
    this.shown = graphics.texture(frame.width, frame.height, gl.RGBA8);
    this.carried = graphics.texture(this.small.width, this.small.height, gl.RGBA32F);
    this.mean = graphics.texture(painted.width, painted.height);
    this.past = graphics.texture(painted.width, painted.height);
    this.guide = painted === frame ? this.source : graphics.texture(painted.width, painted.height, gl.RGBA8);
    if (painted === frame) return;
    this.gain = graphics.texture(Math.ceil(painted.width / 2), Math.ceil(painted.height / 2));
    this.base = graphics.texture(painted.width, painted.height);
    [this.large, this.lower, this.upper] = [0, 0, 0].map(() => graphics.texture(frame.width, frame.height, gl.RGBA8));
  }

  forget(): void {
    const all = [this.source, this.shown, this.carried, this.mean, this.past, this.planes, this.styled, this.look, this.guide, this.gain, this.base, this.large, this.lower, this.upper];
    this.graphics.forget(...all.filter(texture => texture !== null));
  }
}

/** Linear samples a side that cover each pixel of the smaller picture. */
function taps(from: Size, to: Size): number {
  const times = Math.max(from.width / to.width, from.height / to.height);
  return times < 2 ? 1 : Math.ceil(times / 2);
}

function aligned(side: number, multiple: number): number {
  return multiple * Math.ceil(side / multiple);
}

/** A row beyond the last one, mirrored back. */
function mirrored(at: number, length: number): number {
  return at < length ? at : Math.max(0, 2 * (length - 1) - at);
}
