/** Clips and pictures in, films out: containers and codecs by Mediabunny, over the browser's own WebCodecs. */
import {
  ALL_FORMATS, BlobSource, Conversion, getFirstEncodableVideoCodec, Input, Mp4OutputFormat, Output, Quality, StreamTarget,
  VideoSampleSink, type InputVideoTrack, type StreamTargetChunk,
} from "mediabunny";
import { audioOptions, audioWarning } from "./audio.ts";
import { lastShown, seeWhatIsEncoded } from "./encoder.ts";
import type { Size } from "./styles.ts";
import { isHdr } from "./tonemap.ts";
import { Trouble } from "./trouble.ts";

/** Shorter side of a finished film, in pixels, at most. */
const SHORT_SIDE = 1080;
/** Codecs of finished films, the most widely played first. */
const CODECS = ["avc", "vp9", "av1", "hevc"] as const;

export interface Clip extends Size {
  /** Seconds. */
  duration: number;
  /** Frames a second, on average. */
  rate: number;
  /** What the result will lack, for the user; null if nothing. */
  warning: string | null;
}

export class Film {
  readonly clip: Clip;
  private readonly file: Blob;
  private readonly track: InputVideoTrack;
  private readonly sink: VideoSampleSink;

  private constructor(file: Blob, clip: Clip, track: InputVideoTrack) {
    [this.file, this.clip, this.track] = [file, clip, track];
    this.sink = new VideoSampleSink(track);
  }

  /** @throws Trouble for what is no film, or one that this browser can't decode */
  static async open(file: File): Promise<Film> {
    const input = new Input({ source: new BlobSource(file), formats: ALL_FORMATS });
    const track = await input.getPrimaryVideoTrack().catch(() => null);
    if (!track) throw new Trouble(`${file.name} contains no video that a browser can read.`);
    if (!(await track.canDecode()))
      throw new Trouble(`This browser can't decode the ${track.codec?.toUpperCase() ?? "unknown"} video in ${file.name}. Try Safari, Chrome on a phone, or the installed scenivid program.`);
    const duration = await track.computeDuration(), first = await track.getFirstTimestamp();
    const { averagePacketRate } = await track.computePacketStats(100);
    const { width, height } = fitted({ width: track.displayWidth, height: track.displayHeight });
    const audio = await input.getPrimaryAudioTrack();
    const warning = audio && !(await audioOptions(audio)) ? await audioWarning(audio) : null;
    return new Film(file, { width, height, duration: duration - first, rate: averagePacketRate, warning }, track);
  }

  /** The frame that is seen at a time, in seconds from the first one. */
  async frame(time: number): Promise<ImageBitmap> {
    const sample = await this.sink.getSample((await this.track.getFirstTimestamp()) + time);
    if (!sample) throw new Trouble("There is no frame at this position.");
    const { width, height } = this.clip;
    const upright = await sample.transform({ width, height, fit: "fill", alpha: "discard" }).finally(() => sample.close());
    return createImageBitmap(upright.toCanvasImageSource()).finally(() => upright.close());
  }

  /**
   * Write a film: each frame as `paint` returns it, at its own time, with the audio and without metadata, which may hold the location.
   *
   * @param paint is also given the frame before, as the film shows it, where that is known
   * @param into where the file goes, piece by piece
   * @param part seconds from the first frame on; null for all
   * @param tell is told how far it is, 0 to 1
   */
  async convert(
    into: WritableStream<StreamTargetChunk>, part: { start: number; end: number } | null, signal: AbortSignal,
    paint: (frame: TexImageSource, shown: () => Promise<VideoFrame | null>) => Promise<OffscreenCanvas>, tell: (share: number) => void,
  ): Promise<void> {
    const { width, height } = this.clip;
    await seeWhatIsEncoded(width, height);
    const codec = await getFirstEncodableVideoCodec([...CODECS], { width, height });
    if (!codec) throw new Trouble(`This browser can't encode a video of ${width} × ${height}. Chrome and Edge can.`);
    const input = new Input({ source: new BlobSource(this.file), formats: ALL_FORMATS });
    const output = new Output({ format: new Mp4OutputFormat({ fastStart: false }), target: new StreamTarget(into, { chunked: true, chunkSize: 2 ** 20 }) });
    const first = part && (await this.track.getFirstTimestamp());
    const audio = await input.getPrimaryAudioTrack();
    let inFlight: Promise<unknown> = Promise.resolve();
    const conversion = await Conversion.init({
      input, output, tracks: "primary", showWarnings: false, tags: {},
      audio: (audio && (await audioOptions(audio))) ?? { discard: true },
      trim: part && first !== null ? { start: first + part.start, end: first + part.end } : undefined,
      video: {
        width, height, fit: "fill", codec, quality: new Quality("high"), forceTranscode: true, allowTransformationMetadata: false,
        process: async sample => {
          const sdr = isHdr(sample) ? await sample.transform({}) : null;
          const frame = (sdr ?? sample).toVideoFrame();
          sdr?.close();
          try {
            signal.throwIfAborted();
            return await (inFlight = paint(frame, lastShown));
          } finally {
            frame.close();
          }
        },
      },
    });
    const dropped = conversion.discardedTracks.find(({ reason }) => reason !== "discarded_by_user");
    if (dropped || !conversion.isValid)
      throw new Trouble(`This browser lacks a codec for the ${dropped?.track.type ?? "video"} track. Try Chrome, Edge or the installed scenivid program.`);
    conversion.onProgress = tell;
    const stop = () => void conversion.cancel();
    signal.addEventListener("abort", stop);
    try {
      signal.throwIfAborted();
      await conversion.execute();
    } finally {
      signal.removeEventListener("abort", stop);
      await inFlight.catch(() => {}); // a cancelled conversion doesn't wait for its last frame
    }
  }
}

/** The size of a finished picture: even, and no larger than 1080p. */
export function fitted({ width, height }: Size): Size {
  const scale = Math.min(1, SHORT_SIDE / Math.min(width, height));
  return { width: 2 * Math.max(1, Math.round((width * scale) / 2)), height: 2 * Math.max(1, Math.round((height * scale) / 2)) };
}
