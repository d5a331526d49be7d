/** Small pictures of the current frame. They are rendered in the order of the page, those of the source first. */
import { computed, type Signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { sleep, useLatest } from "./async.ts";
import type { Face, Options, Source } from "./backend.ts";
import { cameraFrame, stream } from "./camera.tsx";
import { draw, sizeOf } from "./controls.tsx";
import { motion, restingFrame } from "./playback.ts";
import { backend, isBusy, job, revision, source, timeOf } from "./state.ts";
import { rendering, shown } from "./wipe.tsx";

/** Milliseconds that thumbnails wait: for a short job, for a clip's first picture, or else for the large one. */
const delayMs = computed(() => (isBusy(job.value) ? 30_000 : shown.value?.of !== source.value?.id ? 3000 : 300));
const RETRY_MS = 50;
const CAMERA_PX = 180;
/** The side of a portrait in radii of its face, which leaves room for the hair. */
const PORTRAIT_RADII = 3.4;
const queues: Record<"quick" | "slow", Promise<unknown>> = { quick: Promise.resolve(), slow: Promise.resolve() };

export async function waitForStage(signal: AbortSignal): Promise<void> {
  while (!signal.aborted && (rendering.value || motion.value?.count === 0)) await sleep(RETRY_MS);
}

/**
 * Runs `work` after the stage's image and all earlier work of its kind, unless it is aborted by then.
 * Slow work lets quick work pass. It is tried twice, and failures aren't reported.
 */
export function inBackground(
  signal: AbortSignal,
  work: () => Promise<unknown>,
  kind: keyof typeof queues = "slow",
): Promise<unknown> {
  async function attempt() {
    if (kind === "slow") await queues.quick;
    await waitForStage(signal);
    return signal.aborted || work();
  }
  return (queues[kind] = queues[kind]
    .then(attempt)
    .catch(attempt)
    .catch(() => {}));
}

export type Portrait = Pick<Face, "x" | "y" | "radius_y" | "at">;

/** A square around a face, within the image, which is closed. */
async function cropFace(image: ImageBitmap, { x, y, radius_y }: Portrait): Promise<ImageBitmap> {
  const { width, height } = image;
  const side = Math.ceil(Math.min(PORTRAIT_RADII * radius_y * height, width, height));
  const start = (centre: number, length: number) => Math.max(0, Math.min(centre * length - side / 2, length - side));
  return createImageBitmap(image, start(x, width), start(y, height), side, side).finally(() => image.close());
}

/** Without options, the source itself. `of` and `frame` default to what the stage shows. */
export function Thumbnail({
  options = null,
  of,
  frame,
  face,
  label,
  counter,
}: {
  options?: Options | null;
  of?: Source;
  frame?: number;
  /** Shows only this face or object, in its own frame. */
  face?: Portrait;
  label?: string;
  /** Counts the thumbnails that wait for their first image. */
  counter?: Signal<number>;
}) {
  const canvas = useRef<HTMLCanvasElement>(null),
    subject = of ?? source.value;
  const at = face?.at ?? (subject ? timeOf(frame ?? restingFrame.value, subject) : 0);
  const id = subject?.id ?? stream.value?.id;
  const key = JSON.stringify([id, at, face?.x, face?.y, options, options && revision.value]);
  /** The source for which an attempt has ended, even in failure. */
  const settled = useSignal<string | undefined>(undefined);
  const isWaiting = id !== undefined && settled.value !== id;
  useLayoutEffect(() => void (settled.value = undefined), [id]);
  useLayoutEffect(() => {
    if (!counter || !isWaiting) return;
    counter.value++;
    return () => void counter.value--;
  }, [isWaiting]);
  async function render() {
    const target = canvas.current!,
      { ready } = target.dataset;
    if (ready === key || (ready && isBusy(job.value)) || !(subject || stream.value)) return;
    const whole = subject
      ? (await backend.still(subject, at, options, face ? "background" : "thumbnail")).image
      : await cameraFrame(CAMERA_PX).then(seen => (options ? backend.live(seen, options) : seen));
    const image = face ? await cropFace(whole, face) : whole;
    // Reduced here with a proper filter: the browser's own scaling turns screentone into moiré.
    const scale = Math.min(
      1,
      devicePixelRatio * Math.max(target.clientWidth / image.width, target.clientHeight / image.height) || 1,
    );
    draw(
      target,
      image,
      sizeOf(image).map(side => Math.ceil(side * scale)),
      "high",
    );
    target.dataset.ready = key;
    image.close();
  }
  useLatest(
    async signal => {
      await inBackground(signal, render, options || face ? "slow" : "quick");
      if (!signal.aborted || canvas.current?.dataset.ready) settled.value = id;
    },
    [key, delayMs.value],
    delayMs.value,
  );
  return (
    <canvas
      key={subject?.id}
      class="thumbnail"
      ref={canvas}
      aria-busy={isWaiting}
      {...(label ? { role: "img", "aria-label": label } : { "aria-hidden": true })}
    />
  );
}
