/** The worker behind the browser app: everything that takes time happens here. Previews may overlap one running job. */
import type { Estimate, Export, Options, Quality } from "../../ui/backend.ts";
import { Trouble } from "../trouble.ts";
import { type LabelledExport, writeComparison } from "./comparison.ts";
import { findCuts } from "./cuts.ts";
import { lastShown } from "./encoder.ts";
import { findRenderer } from "./gl.ts";
import { Model, type Device, type Planes } from "./model.ts";
import { download } from "./packed.ts";
import { Pipeline, type Look } from "./pipeline.ts";
import { chooseQuality, fitted, LARGEST, makePlan, secondsPerFrame, type Plan, type Timing } from "./quality.ts";
import { resized, Source } from "./source.ts";
import { newStore, type Store } from "./storage.ts";
import { readStyle, type Known, type Size, type Style } from "./styles.ts";
import type { Range, Video } from "./video.ts";

/** Milliseconds between two frames of a running job that the page shows. */
const SHOWN_MS = 400;
/** Outputs of the model that are kept, so that changing the strength or the outlines needs no inference. */
const CACHED = 5;
/** Keyframe intervals that are timed to choose the quality. */
const TIMED_INTERVALS = 4;

export interface Progress {
  fraction: number;
  /** The time in the source, and the newest frame. */
  latest: { at: number; image: ImageBitmap };
}

let model: Model, known: Known;
const renderer = findRenderer();
const sources = new Map<string, Source>(),
  stores = new Map<string, Store>();
const timings = new Map<string, Promise<Timing>>(),
  outputs = new Map<string, Planes>();
/** The progress of the before/after videos that are being made. */
const compared = new Map<string, number>();
let running: AbortController | null = null;

const exportKey = (job: string, what: Export) => `${job}/${JSON.stringify(what)}`;

const calls = {
  /** Load the runtime and run the network once, which shows that the device works. Says where it runs. */
  async begin(device: Device): Promise<string> {
    [known, model] = await Promise.all([
      download("styles/styles.json").then(answer => answer.json()),
      Model.open(device),
    ]);
    await tryOut(known.styles[0]);
    return model.where;
  },

  /** Add a file that `scenivid styles export` wrote, or replace the style of that name. */
  async addStyle(name: string, file: File): Promise<Style> {
    const onnx = file.size < 2 ** 28 ? await file.arrayBuffer() : new ArrayBuffer(0),
      style = readStyle(name, new Uint8Array(onnx));
    if (
      !style ||
      !(await model
        .add(name, onnx)
        .then(() => tryOut(style))
        .catch(() => false))
    )
      throw new Trouble("noStyle", { name: file.name });
    known.styles = [...known.styles.filter(other => other.name !== name), style];
    timings.clear();
    outputs.clear();
    return style;
  },

  async open(id: string, file: File): Promise<Size & { video?: Video["properties"] }> {
    const source = await Source.open(file);
    sources.set(id, source);
    return { ...source.size, video: source.video?.properties };
  },

  /**
   * One frame; without options, that of the source.
   *
   * @param side its shorter side at most; null for the size and quality that a job would have
   */
  async still(id: string, at: number, options: Options | null, side: number | null): Promise<ImageBitmap> {
    const source = sources.get(id)!;
    if (!options) return source.frame(at, fitted(source.size, side ?? LARGEST));
    const plan = side
      ? planFor(source.size, "best", { ...options, size: side })
      : (await choosePlan(source, options, false)).plan;
    const key = JSON.stringify([id, at, options.style, plan.output, plan.inference]);
    const { image, planes } = await stylized(await source.frame(at, plan.output), plan, options, outputs.get(key));
    outputs.delete(key);
    outputs.set(key, planes);
    if (outputs.size > CACHED) outputs.delete(outputs.keys().next().value!);
    return image;
  },

  /** A camera frame, stylized as a draft. */
  async live(frame: ImageBitmap, options: Options): Promise<ImageBitmap> {
    const plan = planFor(frame, "draft", { ...options, size: null });
    return (await stylized(await resized(frame, plan.output, true), plan, options)).image;
  },

  async estimate(id: string, options: Options): Promise<Required<Estimate>> {
    const { plan, seconds } = await choosePlan(sources.get(id)!, options, true);
    return { seconds, quality: plan.quality, ...plan.output };
  },

  /** Run a job, one at a time, with the quality of its estimate. Its file exists until `forget`. */
  async render(job: string, id: string, options: Options): Promise<Blob> {
    const source = sources.get(id)!,
      { video } = source,
      plan = planFor(source.size, options.quality!, options);
    const { signal } = (running = new AbortController());
    try {
      if (video) return await renderVideo(job, video, plan, options, signal);
      const { image } = await stylized(await source.frame(0, plan.output), plan, options),
        canvas = new OffscreenCanvas(image.width, image.height);
      canvas.getContext("bitmaprenderer")!.transferFromImageBitmap(image);
      signal.throwIfAborted();
      return await canvas.convertToBlob({ type: "image/png" });
    } catch (error) {
      await calls.forget(job);
      throw error;
    } finally {
      running = null;
    }
  },

  /** The times, in the source's file and in the result's, of a job's first frame. */
  async offsets(id: string, { start }: Options): Promise<{ source: number; result: number }> {
    const { video } = sources.get(id)!,
      source = (video?.first ?? 0) + (start ?? 0);
    return { source, result: video ? source - (await video.origin(start ?? 0)) : 0 };
  },

  /** It waits for timings, which it would distort. */
  cuts: (id: string, start: number, end: number) =>
    findCuts(sources.get(id)!.video!, start, end, () => Promise.allSettled(timings.values())),

  /** A before/after video of a finished job. Its file exists until `forget`, or until it is made again. */
  async comparison(job: string, id: string, { start }: Options, what: LabelledExport): Promise<Blob> {
    const key = exportKey(job, what);
    await calls.forget(key);
    const store = await newStore();
    stores.set(key, store);
    try {
      await writeComparison(
        store.into,
        sources.get(id)!.video!,
        start ?? 0,
        await stores.get(job)!.file(),
        what,
        fraction => compared.set(key, fraction),
      );
      return await store.file();
    } finally {
      compared.delete(key);
    }
  },

  comparisonProgress: async (job: string, what: Export) => compared.get(exportKey(job, what)) ?? null,

  async cancel(): Promise<void> {
    running?.abort();
  },

  async forget(job: string): Promise<void> {
    for (const [key, store] of [...stores].filter(([key]) => key === job || key.startsWith(`${job}/`))) {
      stores.delete(key);
      await store.forget();
    }
  },
};

export type Calls = typeof calls;

self.onmessage = async ({
  data: { id, name, values },
}: MessageEvent<{ id: number; name: keyof Calls; values: unknown[] }>) => {
  try {
    const result = await (calls[name] as (...values: unknown[]) => Promise<unknown>)(...values);
    self.postMessage({ id, result }, result instanceof ImageBitmap ? [result] : []);
  } catch (error) {
    const { name, message = String(error), values } = error as Trouble;
    self.postMessage({ id, error: { name, message, values } });
  }
};

async function renderVideo(
  job: string,
  video: Video,
  plan: Plan,
  options: Options,
  signal: AbortSignal,
): Promise<Blob> {
  const range = rangeOf(options),
    seconds = lengthOf(video, range),
    pipeline = new Pipeline(model, known.engine, plan, lookOf(options));
  async function* frames() {
    let shown = -Infinity;
    for await (const sample of pipeline.video(video.frames(range, plan.output), lastShown)) {
      if (signal.aborted) sample.close();
      signal.throwIfAborted();
      if (performance.now() - shown > SHOWN_MS) {
        const image = await createImageBitmap(sample.toCanvasImageSource());
        const progress: Progress = {
          fraction: Math.min(1, (sample.timestamp + sample.duration) / seconds),
          latest: { at: range.start + sample.timestamp, image },
        };
        self.postMessage({ progress }, [image]);
        shown = performance.now();
      }
      yield sample;
    }
  }
  try {
    await calls.forget(job); // it may have finished just as it was cancelled
    const store = await newStore();
    stores.set(job, store);
    await video.write(store.into, range, plan.output, frames());
    return await store.file();
  } finally {
    pipeline.close();
  }
}

/** Closes `image`. */
async function stylized(
  image: ImageBitmap,
  plan: Plan,
  options: Options,
  planes?: Planes,
): ReturnType<Pipeline["still"]> {
  const pipeline = new Pipeline(model, known.engine, plan, lookOf(options));
  return pipeline.still(image, planes).finally(() => {
    pipeline.close();
    image.close();
  });
}

/**
 * The plan of a job, and the seconds that it would take. Images always get the best quality.
 *
 * @param timed whether the seconds are needed
 */
async function choosePlan(
  { size, video }: Source,
  options: Options,
  timed: boolean,
): Promise<{ plan: Plan; seconds: number | null }> {
  if (!video) return { plan: planFor(size, "best", options), seconds: null };
  const key = JSON.stringify([options.style, size]);
  // A timing beside a running job would be too slow.
  if ((!timed && options.quality) || (running && !timings.has(key)))
    return { plan: planFor(size, options.quality ?? "draft", options), seconds: null };
  if (!timings.has(key)) timings.set(key, time(video, options));
  const timing = await timings.get(key)!.catch(error => {
    timings.delete(key);
    throw error;
  });
  const length = lengthOf(video, rangeOf(options));
  const secondsWith = (quality: Quality) =>
    length * video.properties.rate * secondsPerFrame(planFor(size, quality, options), timing);
  const quality = options.quality ?? chooseQuality(length, secondsWith);
  return { plan: planFor(size, quality, options), seconds: secondsWith(quality) };
}

/** Stylize the first frames as a draft. The fastest keyframe interval counts, because the JIT compiler slows down the others. */
async function time(video: Video, options: Options): Promise<Timing> {
  const plan = planFor(video.properties, "draft", { ...options, size: null }),
    { interval } = plan;
  const pipeline = new Pipeline(model, known.engine, plan, lookOf(options)),
    { modelMs } = pipeline;
  const marks = [performance.now()]; // after each frame, without the model's time
  try {
    for await (const sample of pipeline.video(
      video.frames({ start: 0, end: Infinity }, plan.output),
      async () => null,
    )) {
      sample.close();
      marks.push(performance.now() - modelMs.reduce((sum, ms) => sum + ms));
      if (marks.length > TIMED_INTERVALS * interval + 1) break;
    }
  } finally {
    pipeline.close();
  }
  if (!modelMs.length) throw new Trouble("noFrame");
  const frames = marks.length - 1,
    rests = [(marks[frames] - marks[0]) / frames];
  for (let end = 1 + interval; end <= frames; end += interval)
    rests.push((marks[end] - marks[end - interval]) / interval);
  const modelShare = Math.max(1 / interval, (modelMs.length - 1) / Math.max(1, frames - 1));
  return { plan, model: Math.min(...modelMs), modelShare, rest: Math.min(...rests) };
}

/** Whether a style returns an image of the size that it was given. */
async function tryOut(style: Style): Promise<boolean> {
  const side = style.multiple * Math.ceil(64 / style.multiple);
  const { width, height, channels } = await model.run(style, new Uint8Array(4 * side * side), {
    width: side,
    height: side,
  });
  return width === side && height === side && channels >= 3;
}

function planFor(source: Size, quality: Quality, { style, size }: Options): Plan {
  return makePlan(source, quality, size, named(style).inference_size, known.engine.finish.nearly, renderer);
}

function lookOf({ style: name, strength, ink, consistency }: Options): Look {
  const style = named(name);
  return { style, strength, ink: ink ?? style.ink, consistency };
}

function rangeOf({ start, duration }: Options): Range {
  return { start: start ?? 0, end: (start ?? 0) + (duration ?? Infinity) };
}

function lengthOf({ properties }: Video, { start, end }: Range): number {
  return Math.max(1e-3, Math.min(end, properties.duration) - start);
}

function named(name: string): Style {
  return known.styles.find(style => style.name === name)!;
}
