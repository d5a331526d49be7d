/** Plays a finished job beside its source. */
import { effect, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Backend, Job, Source, View } from "./backend.ts";
import { draw, sizeOf } from "./controls.tsx";
import { localError, t } from "./i18n.ts";
import { muted, zoomed } from "./playback.ts";
import { backend, frame, playing, rangeOf, report } from "./state.ts";
import { figure, show } from "./wipe.tsx";

/** Seconds between the two videos from which on the one ahead waits. */
const DRIFT_S = 0.08;
/** Recent frames of each video that are kept; more than they can drift apart at 60 frames a second. */
const KEPT = 8;
/** Milliseconds without a matching pair after which unmatched frames are shown, so that the picture doesn't freeze. */
const PATIENCE_MS = 1500;

export function Player({ job, source }: { job: Job; source: Source }) {
  const views = useSignal<Awaited<ReturnType<Backend["views"]>> | null>(null),
    box = useRef<HTMLDivElement>(null);
  const loading = useSignal(true);
  useLatest(async signal => {
    const found = await backend.views(job).finally(() => (loading.value = false));
    if (!source.isImage) return void (views.value = found);
    const [after, before] = await Promise.all([
      loadImage(found.result),
      loadImage(found.source).catch(() => undefined),
    ]);
    if (!signal.aborted) show("result", after, before);
  }, []);
  useLayoutEffect(() => {
    if (!views.value) return;
    const pair = new VideoPair(
      [views.value.result, views.value.source],
      views.value.rate,
      source.rate,
      rangeOf(job.options, source),
    );
    box.current!.append(...pair.videos);
    return () => pair.close();
  }, [views.value]);
  return (
    <>
      <div class="videos" ref={box} aria-hidden="true" />
      {loading.value && <p class="badge status slow">{t("preparing_playback")}</p>}
    </>
  );
}

async function loadImage({ url }: View): Promise<HTMLImageElement> {
  const image = Object.assign(new Image(), { src: url });
  await image.decode();
  return image;
}

/**
 * Two <video> elements never play exactly in step. Their recent frames are copied, and only two frames of the same
 * moment are shown. The pair follows the signals `frame`, `playing` and `muted`, and moves `frame` while it plays.
 */
class VideoPair {
  /** The result, then the source unless the browser can't play it. */
  videos: HTMLVideoElement[];
  private recent: { canvas: HTMLCanvasElement; time: number }[][] = [[], []];
  private last = { time: -1, at: 0 };
  private animation = 0;
  private disposers: (() => void)[];
  private views: View[];
  private rate: number;
  private toFrame: (time: number) => number;

  /** `rate` is that of the result. `first` and `end` are frames of the source. */
  constructor(views: View[], rate: number, sourceRate: number, [first, end]: number[]) {
    [this.views, this.rate] = [views, rate];
    this.toFrame = time => Math.max(first, Math.min(end - 1, first + Math.round(time * sourceRate)));
    this.videos = views.map(({ url }, side) => {
      const video = Object.assign(document.createElement("video"), {
        src: url,
        preload: "auto",
        playsInline: true,
        muted: true,
      });
      const presented = (_: number, { mediaTime }: VideoFrameCallbackMetadata) => {
        if (playing.value) this.add(side, mediaTime);
        else this.showPaused();
        video.requestVideoFrameCallback(presented);
      };
      video.requestVideoFrameCallback?.(presented);
      video.onseeked = video.onloadeddata = () => this.showPaused();
      video.onloadedmetadata = video.onerror = () => {
        if (side && !video.videoWidth) this.videos.length = 1;
        else if (!side && video.error) report(localError(t("error_playback")));
        this.showPaused();
      };
      return video;
    });
    const seekTo = (index: number) => this.seek((index - first + 0.5) / sourceRate); // the middle of a frame
    seekTo(frame.peek());
    this.disposers = [
      effect(() => void (this.videos[0].muted = muted.value)),
      effect(() => {
        cancelAnimationFrame(this.animation);
        this.last = { time: -1, at: performance.now() };
        if (playing.value) this.animation = requestAnimationFrame(this.synchronize);
        else seekTo(frame.value);
      }),
    ];
  }

  close(): void {
    cancelAnimationFrame(this.animation);
    this.disposers.forEach(dispose => dispose());
    for (const video of this.videos.splice(0)) {
      video.onerror = null;
      video.removeAttribute("src");
      video.load(); // or the browser goes on loading
    }
  }

  private timeOf = (side: number) => this.videos[side].currentTime - this.views[side].offset;
  private ready = (state: number) =>
    this.videos.length > 0 && this.videos.every(video => !video.seeking && (video.readyState >= state || video.ended));

  private seek(time: number): void {
    this.recent = [[], []];
    this.videos.forEach((video, side) => {
      video.pause();
      video.currentTime = time + this.views[side].offset;
    });
  }

  private showPaused(): void {
    if (!playing.value && this.ready(HTMLMediaElement.HAVE_CURRENT_DATA))
      show("result", this.videos[0], this.videos[1]);
  }

  /** Neither video plays while the other isn't ready, and the one that is ahead waits. */
  private synchronize = (): void => {
    const [result, source] = this.videos,
      ahead = source ? this.timeOf(0) - this.timeOf(1) : 0;
    const ready = this.ready(HTMLMediaElement.HAVE_FUTURE_DATA);
    if (result.ended || (source?.ended && ahead < DRIFT_S)) this.seek(0);
    else
      this.videos.forEach((video, side) => {
        if (!ready || (side ? -ahead : ahead) > DRIFT_S) video.pause();
        else if (video.paused && !video.ended)
          video.play().catch(error => error.name === "NotAllowedError" && (playing.value = false));
      });
    if (source) source.playbackRate = Math.min(1.1, Math.max(0.9, 1 + ahead));
    if (!ready) this.last.at = performance.now();
    else if (!result.requestVideoFrameCallback || performance.now() - this.last.at > PATIENCE_MS) {
      show("result", result, source);
      frame.value = this.toFrame(this.timeOf(0));
    }
    this.animation = requestAnimationFrame(this.synchronize);
  };

  private add(side: number, mediaTime: number): void {
    const video = this.videos[side],
      recent = this.recent[side];
    if (!video || !figure.current) return;
    const copy = recent.length < KEPT ? { canvas: document.createElement("canvas"), time: 0 } : recent.shift()!;
    const exact = exactFrame(video, mediaTime),
      width = figure.current.clientWidth * devicePixelRatio;
    const scale = zoomed.value || !width ? 1 : Math.min(1, width / video.videoWidth);
    draw(
      copy.canvas,
      exact ?? video,
      sizeOf(video).map(length => Math.max(1, Math.round(scale * length))),
    );
    copy.time = (exact ? exact.timestamp / 1e6 : mediaTime) - this.views[side].offset;
    exact?.close();
    recent.push(copy);
    const pair = this.videos.map((_, which) =>
      this.recent[which].findLast(({ time }) => Math.abs(time - copy.time) <= 0.5 / this.rate),
    );
    if (!pair.every(Boolean)) return;
    const { time, canvas } = pair[0]!,
      back = this.last.time - time;
    if (back > 0 && back < KEPT / this.rate && time > 0) return; // older than the pair that is shown, and not a new loop
    this.last = { time, at: performance.now() };
    show("result", canvas, pair[1]?.canvas);
    frame.value = this.toFrame(time);
  }
}

/** A video may have advanced since its callback was scheduled; a VideoFrame has the time of its own pixels. */
function exactFrame(video: HTMLVideoElement, mediaTime: number): VideoFrame | null {
  try {
    const found = new VideoFrame(video);
    if (Math.abs(found.timestamp / 1e6 - mediaTime) < 0.5) return found;
    found.close();
  } catch {} // no WebCodecs in this browser
  return null;
}
