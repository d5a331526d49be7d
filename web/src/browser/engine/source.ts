/** An open video or image, and the frames that previews are made of. */
import { Trouble } from "../trouble.ts";
import { fitted, LARGEST } from "./quality.ts";
import type { Size } from "./styles.ts";
import { Video } from "./video.ts";

/** The newest frame of any source: a preview and the style tiles all need it, and seeking is slow. */
let newest: { source: Source; time: number; image: ImageBitmap } | null = null;

export class Source {
  readonly size: Size;
  /** Null for an image. */
  readonly video: Video | null;
  private readonly file: File;

  private constructor(file: File, { width, height }: Size, video: Video | null) {
    [this.file, this.size, this.video] = [file, { width, height }, video];
  }

  /** @throws Trouble for a file that this browser can't read */
  static async open(file: File): Promise<Source> {
    const image = file.type.startsWith("video/") ? null : await createImageBitmap(file).catch(() => null);
    if (image) {
      const source = new Source(file, image, null);
      image.close();
      return source;
    }
    if (file.type.startsWith("image/")) throw new Trouble("noImage", { name: file.name });
    if (!("VideoEncoder" in self && "VideoDecoder" in self))
      throw new Trouble(isSecureContext ? "noWebCodecs" : "needsHttps");
    const video = await Video.open(file);
    return new Source(file, video.properties, video);
  }

  /** The frame at a time, in seconds. The caller closes it. */
  async frame(time: number, size: Size): Promise<ImageBitmap> {
    if (newest?.source !== this || newest.time !== time) {
      const largest = fitted(this.size, LARGEST);
      const image = this.video
        ? await this.video.frame(time, largest)
        : await resized(await createImageBitmap(this.file), largest, true);
      newest?.image.close();
      newest = { source: this, time, image };
    }
    return resized(newest.image, size, false);
  }
}

/** @param close whether to close `image` */
export function resized(image: ImageBitmap, { width, height }: Size, close: boolean): Promise<ImageBitmap> {
  return createImageBitmap(image, { resizeWidth: width, resizeHeight: height, resizeQuality: "high" }).finally(
    () => close && image.close(),
  );
}
