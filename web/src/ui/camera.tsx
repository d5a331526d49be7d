/** The camera: what it sees is stylized at once, and a photo or a recording becomes a clip. */
import { signal, useSignal } from "@preact/signals";
import { createRef } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { sleep, useLatest } from "./async.ts";
import { addFiles } from "./clips.ts";
import { Button, draw, sizeOf } from "./controls.tsx";
import { localError, t } from "./i18n.ts";
import { backend, cameraOpen, previewOptions, report, revision } from "./state.ts";
import { show } from "./wipe.tsx";

/** Shorter side, in pixels, of the frames that are stylized live. */
const LIVE_PX = 360;
/** Milliseconds after which the tiles show a new frame. */
const TILES_MS = 10_000;

export const stream = signal<MediaStream | null>(null);
const facing = signal("environment"),
  video = createRef<HTMLVideoElement>();

export function cameraFrame(shortSide: number): Promise<ImageBitmap> {
  const sides = sizeOf(video.current!),
    scale = Math.min(1, shortSide / Math.min(...sides));
  return createImageBitmap(video.current!, {
    resizeWidth: Math.round(sides[0] * scale),
    resizeHeight: Math.round(sides[1] * scale),
  });
}

async function openStream(): Promise<MediaStream | null> {
  const wanted = { video: { facingMode: facing.value, width: { ideal: 1920 }, height: { ideal: 1080 } } },
    devices = navigator.mediaDevices;
  // A request for both fails as a whole if the microphone is missing, busy or blocked.
  return devices
    .getUserMedia({ ...wanted, audio: { echoCancellation: false, noiseSuppression: false } })
    .catch(() => devices.getUserMedia(wanted))
    .catch(error => {
      cameraOpen.value = false;
      const key =
        error.name === "NotAllowedError" ? "camera_blocked" : error.name === "NotFoundError" ? "camera_missing" : null;
      report(key ? localError(t(key)) : error);
      return null;
    });
}

/** The stylized picture may lag, so a small unprocessed one is shown for aiming. */
export function Viewfinder() {
  useLatest(
    async signal => {
      const opened = await openStream(),
        close = () => opened?.getTracks().forEach(track => track.stop());
      if (signal.aborted || !opened) return close();
      signal.addEventListener("abort", () => ((stream.value = null), close()));
      video.current!.srcObject = opened;
      await video.current!.play();
      if (signal.aborted) return;
      stream.value = opened;
      const timer = setInterval(() => revision.value++, TILES_MS);
      signal.addEventListener("abort", () => clearInterval(timer));
      while (!signal.aborted) {
        const before = await cameraFrame(LIVE_PX);
        const after = await backend
          .live(await createImageBitmap(before), previewOptions.value)
          .catch(error => (report(error), sleep(1000).then(() => null)));
        if (after && !signal.aborted) show("camera", after, before);
        for (const image of [before, after]) image?.close();
        await new Promise(requestAnimationFrame);
      }
    },
    [facing.value],
  );
  return <video class="viewfinder" ref={video} muted playsInline aria-hidden="true" />;
}

export function CameraActions() {
  const recorder = useSignal<MediaRecorder | null>(null),
    disabled = !stream.value || Boolean(recorder.value);
  useLayoutEffect(() => () => recorder.value?.stop(), []);
  function photo() {
    const canvas = document.createElement("canvas");
    draw(canvas, video.current!);
    canvas.toBlob(blob => addFiles([new File([blob!], "photo.png", { type: "image/png" })]));
  }
  function record() {
    if (recorder.value) return recorder.value.stop();
    recorder.value = new MediaRecorder(stream.value!, { videoBitsPerSecond: 12_000_000 });
    recorder.value.ondataavailable = ({ data }) =>
      addFiles([new File([data], `recording.${/mp4/.test(data.type) ? "mp4" : "webm"}`, { type: data.type })]);
    recorder.value.start();
  }
  return (
    <div class="actions" data-state="camera">
      <Button icon="close" label={t("camera_close")} onClick={() => (cameraOpen.value = false)} />
      <Button class="button" label={t("camera_photo")} icon="camera" disabled={disabled} onClick={photo} />
      <Button class="button primary" disabled={!stream.value} onClick={record}>
        {t(recorder.value ? "camera_stop" : "camera_record")}
      </Button>
      <Button
        icon="flip"
        label={t("camera_flip")}
        disabled={disabled}
        onClick={() => (facing.value = facing.value === "user" ? "environment" : "user")}
      />
    </div>
  );
}
