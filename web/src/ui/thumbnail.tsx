/** Small pictures of the current frame. They are rendered one at a time, in the order of the page. */
import { useRef } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Options, Source } from "./backend.ts";
import { cameraFrame, stream } from "./camera.tsx";
import { draw } from "./controls.tsx";
import { restingFrame } from "./playback.ts";
import { backend, isBusy, job, revision, source, timeOf } from "./state.ts";

/** Milliseconds that thumbnails wait, so that the large picture comes first. */
const DELAY_MS = 300;
const CAMERA_PX = 180;
let queue: Promise<unknown> = Promise.resolve();

/** Runs `work` after all earlier background work, unless it is aborted by then. Failures leave the picture as it is. */
export const inBackground = (signal: AbortSignal, work: () => Promise<unknown>) => (queue = queue.then(() => signal.aborted || work()).catch(() => {}));

/** Without options, the source itself. `of` and `frame` default to what the stage shows. */
export function Thumbnail({ options = null, of, frame, label }: { options?: Options | null; of?: Source; frame?: number; label?: string }) {
  const canvas = useRef<HTMLCanvasElement>(null), drawn = useRef(""), subject = of ?? source.value;
  const at = subject ? timeOf(frame ?? restingFrame.value, subject) : 0;
  const key = JSON.stringify([subject?.id ?? stream.value?.id, at, options, options && revision.value]);
  const paused = isBusy(job.value); // the job gets the whole processor
  useLatest(signal => inBackground(signal, async () => {
    if (paused || key === drawn.current || !(subject || stream.value)) return;
    const image = subject ? (await backend.still(subject, at, options, "thumbnail")).image
      : await cameraFrame(CAMERA_PX).then(seen => (options ? backend.live(seen, options) : seen));
    if (canvas.current) draw(canvas.current, image);
    canvas.current?.setAttribute("data-ready", "");
    drawn.current = key;
    image.close();
  }), [key, paused], DELAY_MS);
  return <canvas key={subject?.id} class="thumbnail" ref={canvas} {...(label ? { role: "img", "aria-label": label } : { "aria-hidden": true })} />;
}
