/** Paints frame after frame: motion, network and graphics card in turn. */
import { Coherence } from "./coherence.ts";
import { Compositor, type Planes } from "./compositor.ts";
import { coloursAt } from "./looks.ts";
import type { Painter } from "./painter.ts";
import type { Known, Size, Style } from "./styles.ts";

export class Artist {
  private compositor: Compositor;
  private readonly painter: Painter;
  private readonly known: Known;
  private coherence: Coherence | null = null;
  private last: { planes: Planes; style: Style } | null = null;

  constructor(painter: Painter, known: Known) {
    [this.painter, this.known, this.compositor] = [painter, known, new Compositor(known.engine)];
  }

  /** A single picture; the canvas holds it until the next one. */
  async still(image: TexImageSource, frame: Size, style: Style, strength: number): Promise<OffscreenCanvas> {
    this.begin();
    return this.next(image, frame, style, strength, null);
  }

  /** The last picture, as it is at another strength. */
  async again(strength: number): Promise<OffscreenCanvas> {
    const { planes, style } = this.last!, colours = await coloursAt(style, strength);
    this.compositor.paint(planes, colours, null);
    this.compositor.finish(colours.share);
    this.check();
    return this.compositor.canvas;
  }

  /** Forget the frames before: a film begins. */
  begin(): void {
    this.coherence = null;
    if (this.lost) this.compositor = new Compositor(this.known.engine);
  }

  /** Whether the WebGL context is lost, and with it the last frame; `begin` makes a new one. */
  get lost(): boolean {
    return this.compositor.graphics.lost;
  }

  /** @throws Trouble if the WebGL context is lost */
  check(): void {
    this.compositor.graphics.check();
  }

  /**
   * The next frame of a film.
   *
   * @param shown gives the frame before as the film shows it, or null; without it, the frame is painted alone
   */
  async next(
    image: TexImageSource, frame: Size, style: Style, strength: number, shown: (() => Promise<VideoFrame | null>) | null,
  ): Promise<OffscreenCanvas> {
    const { compositor } = this;
    compositor.load(image, frame, style);
    const painting = this.painter.paint(style.name, compositor.seen());
    const prepared = (async () => [shown ? this.carried() : null, await coloursAt(style, strength)] as const)();
    await Promise.allSettled([painting, prepared]); // no inference is left running after an error
    const planes = await painting, [carried, colours] = await prepared;
    this.last = { planes, style };
    compositor.paint(planes, colours, carried);
    const before = shown && (await shown());
    compositor.finish(colours.share, carried && before);
    before?.close();
    this.check();
    return compositor.canvas;
  }

  private carried(): Float32Array | null {
    const { width, height, enlarged } = this.compositor.smallSize;
    this.coherence ??= new Coherence(width, height, enlarged, this.known.engine.steady);
    return this.coherence.step(this.compositor.small());
  }
}

export type { Planes };
