/** The device's camera: what it sees is painted at once, and a photo or a film of it becomes the source. */
import { element, showAfter } from "./stage.ts";
import type { Studio } from "./studio.ts";
import type { Look } from "./worker.ts";

const video = element<HTMLVideoElement>("camera");
/** Shorter side, in pixels, of what is painted live. */
const LIVE_PX = 360;

export class Camera {
  private stream: MediaStream | null = null;
  private recorder: MediaRecorder | null = null;
  private facing: "environment" | "user" = "environment";

  /** @throws DOMException where the camera isn't there, or not allowed */
  async open(): Promise<void> {
    this.close();
    const wanted = { video: { facingMode: this.facing, width: { ideal: 1920 }, height: { ideal: 1080 } } };
    const audio = { echoCancellation: false, noiseSuppression: false };
    // A request for both fails as a whole if the microphone is missing, busy or blocked.
    this.stream = await navigator.mediaDevices.getUserMedia({ ...wanted, audio }).catch(() => navigator.mediaDevices.getUserMedia(wanted));
    video.srcObject = this.stream;
    await video.play();
    element("stage").style.setProperty("--ratio", String(video.videoWidth / video.videoHeight));
  }

  close(): void {
    this.stream?.getTracks().forEach(track => track.stop());
    this.stream = video.srcObject = null;
  }

  turn(): Promise<void> {
    this.facing = this.facing === "user" ? "environment" : "user";
    return this.open();
  }

  /** Paint what is seen until the camera is closed. */
  async live(studio: Studio, look: () => Look): Promise<void> {
    const { stream } = this;
    while (stream && this.stream === stream) {
      const scale = Math.min(1, LIVE_PX / Math.min(video.videoWidth, video.videoHeight));
      const seen = await createImageBitmap(video, { resizeWidth: Math.round(video.videoWidth * scale), resizeHeight: Math.round(video.videoHeight * scale) });
      const painted = await studio.live(seen, look());
      if (this.stream === stream) showAfter(painted);
      painted.close();
    }
  }

  async photo(): Promise<File> {
    const canvas = new OffscreenCanvas(video.videoWidth, video.videoHeight);
    canvas.getContext("2d")!.drawImage(video, 0, 0);
    return new File([await canvas.convertToBlob({ type: "image/png" })], "photo.png", { type: "image/png" });
  }

  get hasAudio(): boolean {
    return Boolean(this.stream?.getAudioTracks().length);
  }

  get filming(): boolean {
    return this.recorder !== null;
  }

  film(): void {
    this.recorder = new MediaRecorder(this.stream!, { videoBitsPerSecond: 12_000_000 });
    this.recorder.start();
  }

  /** End the film that was begun. */
  filmed(): Promise<File> {
    const recorder = this.recorder!;
    this.recorder = null;
    return new Promise(resolve => {
      recorder.addEventListener("dataavailable", ({ data }) => resolve(new File([data], "recording", { type: data.type })));
      recorder.stop();
    });
  }
}
