/** Stylizes images and videos: optical flow, the model or interpolation, deflickering and compositing, in this order. */
import { VideoSample } from "mediabunny";
import { Coherence, type Analysis, type Field, type Match } from "./coherence.ts";
import type { Compositor, Finish } from "./compositor.ts";
import { CpuCompositor } from "./cpu-compositor.ts";
import { GlCompositor } from "./gl-compositor.ts";
import { coloursAt, type Colours } from "./looks.ts";
import type { Model, Planes } from "./model.ts";
import type { Plan } from "./quality.ts";
import type { Engine, Style } from "./styles.ts";

export interface Look {
  style: Style;
  /** 0 is the source, 1 the full style. */
  strength: number;
  ink: number;
  /** 0 to 1; 0 turns deflickering off. */
  consistency: number;
}

/** A frame that waits for the next keyframe. */
interface Pending {
  frame: unknown;
  timestamp: number;
  duration: number;
  analysis: Analysis;
  /** Null where a shot begins. */
  previous: Match | null;
  /** Null for a keyframe. */
  interpolation: Field | null;
}

/** One image or one video. Close it afterwards. */
export class Pipeline {
  /** Milliseconds of each run of the model. */
  readonly modelMs: number[] = [];
  private readonly compositor: Compositor;
  private readonly model: Model;
  private readonly engine: Engine;
  private readonly plan: Plan;
  private readonly look: Look;

  constructor(model: Model, engine: Engine, plan: Plan, look: Look) {
    [this.model, this.engine, this.plan, this.look] = [model, engine, plan, look];
    this.compositor = plan.renderer === "none" ? new CpuCompositor(plan, engine) : new GlCompositor(plan, engine);
  }

  /** @param planes the model's output for this image, from an earlier call */
  async still(image: ImageBitmap, planes?: Planes): Promise<{ image: ImageBitmap; planes: Planes }> {
    const { compositor } = this,
      { colours, finish } = await this.settings(),
      frame = compositor.load(image);
    compositor.grade(frame, (planes ??= await this.infer(frame)), colours);
    return { image: await createImageBitmap(compositor.finish(frame, null, finish, null)), planes };
  }

  /**
   * One stylized frame for each of `samples`, which it closes. It reads up to `Plan.interval` frames ahead.
   *
   * @param encoded gives the previous result as the video shows it, or null
   */
  async *video(
    samples: AsyncIterable<VideoSample>,
    encoded: () => Promise<VideoFrame | null>,
  ): AsyncGenerator<VideoSample> {
    const {
        compositor,
        plan,
        look,
        engine: { deflicker },
      } = this,
      { colours, finish } = await this.settings();
    const rates = deflicker[Math.round(look.consistency * (deflicker.length - 1))];
    const coherence = new Coherence(plan.small, plan.inference.width / plan.small.width, rates);
    for await (const group of this.groups(samples, coherence)) {
      await this.stylize(group, coherence, colours);
      for (const { frame, timestamp, duration, analysis, previous, interpolation } of group) {
        const kept = look.consistency ? coherence.step(analysis, previous, interpolation) : null,
          before = await encoded();
        let result: VideoSample;
        try {
          result = new VideoSample(compositor.finish(frame, kept, finish, before), { timestamp, duration });
        } finally {
          before?.close();
        }
        compositor.release(frame);
        yield result;
      }
    }
  }

  close(): void {
    this.compositor.close();
  }

  /** Runs of frames that end with a keyframe. The first frame of a shot is always one. */
  private async *groups(samples: AsyncIterable<VideoSample>, coherence: Coherence): AsyncGenerator<Pending[]> {
    const group: Pending[] = [];
    let before: Analysis | null = null;
    for await (const sample of samples) {
      const { timestamp, duration } = sample,
        image = sample.toVideoFrame();
      sample.close();
      const frame = this.compositor.load(image);
      image.close();
      const analysis = coherence.analyse(this.compositor.pixels(frame, "small")),
        previous = before && coherence.match(analysis, before);
      before = analysis;
      if (!previous && group.length) yield group.splice(0);
      group.push({ frame, timestamp, duration, analysis, previous, interpolation: null });
      if (!previous || group.length === this.plan.interval) yield group.splice(0);
    }
    if (group.length) yield group;
  }

  /** From the last frame to the first, so that each is interpolated from the nearest later frame on which the model ran. */
  private async stylize(group: Pending[], coherence: Coherence, colours: Colours): Promise<void> {
    let keyframe: Pending | undefined;
    for (const pending of [...group].reverse()) {
      const { frame, analysis, previous } = pending;
      if (keyframe && previous)
        pending.interpolation = coherence.interpolation(analysis, keyframe.analysis, previous, this.plan.tolerance);
      if (pending.interpolation) this.compositor.interpolate(frame, keyframe!.frame, pending.interpolation);
      else {
        this.compositor.grade(frame, await this.infer(frame), colours);
        keyframe = pending;
      }
    }
  }

  private async infer(frame: unknown): Promise<Planes> {
    const planes = await this.model.run(
      this.look.style,
      this.compositor.pixels(frame, "inference"),
      this.plan.inference,
    );
    this.modelMs.push(planes.ms);
    return planes;
  }

  private async settings(): Promise<{ colours: Colours; finish: Finish }> {
    const { style, strength, ink } = this.look,
      colours = await coloursAt(style, strength);
    return { colours, finish: { ink, share: colours.share } };
  }
}
