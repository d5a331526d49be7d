/** Reads and writes videos: containers by Mediabunny, codecs by the browser's WebCodecs. */
import {
  ALL_FORMATS,
  BlobSource,
  Conversion,
  getFirstEncodableVideoCodec,
  Input,
  Mp4OutputFormat,
  Output,
  Quality,
  StreamTarget,
  VideoSampleSink,
  VideoSampleSource,
  type InputVideoTrack,
  type StreamTargetChunk,
  type VideoSample,
} from "mediabunny";
import { Trouble } from "../trouble.ts";
import { audioName, audioOptions } from "./audio.ts";
import { seeWhatIsEncoded } from "./encoder.ts";
import { isFromPhone } from "./phone.ts";
import type { Size } from "./styles.ts";
import { isHdr, phoneSamples } from "./tonemap.ts";

/** Codecs of results, the most widely played first. */
const CODECS = ["avc", "vp9", "av1", "hevc"] as const;
/** Videos with fewer pixels get a higher bitrate: they are enlarged for viewing, and so are their artefacts. */
const SMALL_PIXELS = 600_000;
/** Seconds within which two times are the same: containers round timestamps to a millisecond or less. */
const TOLERANCE_S = 1e-3;
/** Seconds that may be missing at the end of a video before it counts as damaged. */
const MISSING_S = 0.5;

/** Videos are written one at a time, because `encoder.ts` keeps the last frame of only one. */
let writing = Promise.resolve();

export interface Properties extends Size {
  /** Seconds. */
  duration: number;
  /** Frames per second, on average. */
  rate: number;
  /** The codec of an audio track that the result will lack. */
  droppedAudio: string | null;
}

/** Seconds from the first frame; `end` may be infinite. */
export interface Range {
  start: number;
  end: number;
}

export class Video {
  readonly properties: Properties;
  /** Timestamp of the first frame that is shown. */
  readonly first: number;
  private readonly track: InputVideoTrack;
  private fromPhone?: Promise<boolean>;

  private constructor(properties: Properties, track: InputVideoTrack, first: number) {
    [this.properties, this.track, this.first] = [properties, track, first];
  }

  /** @throws Trouble for a file without video, or with one that this browser can't decode */
  static async open(file: File): Promise<Video> {
    const input = new Input({ source: new BlobSource(file), formats: ALL_FORMATS });
    const track = await input.getPrimaryVideoTrack().catch(() => null);
    if (!track) throw new Trouble("noVideo", { name: file.name });
    if (!(await track.canDecode()))
      throw new Trouble("noDecoder", { name: file.name, codec: track.codec?.toUpperCase() ?? "?" });
    const first = Math.max(0, await track.getFirstTimestamp()),
      duration = (await track.computeDuration()) - first;
    const { averagePacketRate: rate, packetCount } = await track.computePacketStats(100);
    if (!packetCount) throw new Trouble("noVideo", { name: file.name });
    // The header of a file that was cut off promises more than there is.
    const promised = (await input.getDurationFromMetadata()) ?? 0,
      there = await input.computeDuration();
    if ((packetCount > 1 && duration <= 0) || promised > 1.1 * there + MISSING_S) throw new Trouble("damaged");
    const audio = await input.getPrimaryAudioTrack();
    const droppedAudio = audio && !(await audioOptions(audio)) ? await audioName(audio) : null;
    return new Video(
      {
        width: track.displayWidth,
        height: track.displayHeight,
        duration,
        rate: rate > 0 && Number.isFinite(rate) ? rate : 1,
        droppedAudio,
      },
      track,
      first,
    );
  }

  /** The frame that is shown at a time. */
  async frame(time: number, size: Size): Promise<ImageBitmap> {
    const sample = await new VideoSampleSink(this.track).getSample(this.first + time + TOLERANCE_S);
    if (!sample) throw new Trouble("noFrame");
    const upright = await this.convert(sample, size);
    return createImageBitmap(upright.toCanvasImageSource()).finally(() => upright.close());
  }

  /** Upright SDR frames of a size, timed from the start of the range. The caller closes them. */
  async *frames({ start, end }: Range, size: Size): AsyncGenerator<VideoSample> {
    const from = await this.origin(start),
      to = this.first + end;
    let reached = from;
    for await (const sample of new VideoSampleSink(this.track).samples(
      start ? from + TOLERANCE_S : from,
      to - TOLERANCE_S,
    )) {
      const begins = Math.max(from, sample.timestamp),
        ends = Math.min(to, sample.timestamp + sample.duration);
      reached = ends;
      sample.setTimestamp(begins - from);
      sample.setDuration(Math.max(0, ends - begins));
      const sizes = [
        [sample.codedWidth, sample.codedHeight],
        [sample.displayWidth, sample.displayHeight],
      ];
      const ready =
        !isHdr(sample) &&
        !sample.rotation &&
        !sample.flip &&
        sizes.every(([width, height]) => width === size.width && height === size.height);
      yield ready ? sample : await this.convert(sample, size);
    }
    if (!Number.isFinite(end) && reached < this.first + this.properties.duration - MISSING_S)
      throw new Trouble("damaged");
  }

  /**
   * Write an MP4 of `frames`, which it closes, with this video's audio in that range. No metadata is copied, because it
   * may hold the location.
   */
  write(...values: Parameters<Video["encode"]>): Promise<void> {
    const written = writing.then(() => this.encode(...values));
    writing = written.catch(() => {});
    return written;
  }

  /** An upright SDR copy of a sample, which is closed. */
  private async convert(sample: VideoSample, size: Size): Promise<VideoSample> {
    try {
      if (isHdr(sample) && (await (this.fromPhone ??= isFromPhone(this.track)))) phoneSamples.add(sample);
      return await sample.transform({ ...size, fit: "fill", alpha: "discard" });
    } finally {
      sample.close();
    }
  }

  private async encode(
    into: WritableStream<StreamTargetChunk>,
    { start, end }: Range,
    size: Size,
    frames: AsyncIterable<VideoSample>,
  ): Promise<void> {
    await seeWhatIsEncoded(size.width, size.height);
    const codec = await getFirstEncodableVideoCodec([...CODECS], size);
    if (!codec) throw new Trouble("noEncoder", { ...size });
    const output = new Output({
      format: new Mp4OutputFormat({ fastStart: false }),
      target: new StreamTarget(into, { chunked: true, chunkSize: 2 ** 20 }),
    });
    const video = new VideoSampleSource({
      codec,
      quality: new Quality(size.width * size.height < SMALL_PIXELS ? "very-high" : "high"),
    });
    output.addVideoTrack(video);
    const { input } = this.track,
      track = await input.getPrimaryAudioTrack();
    const audio = await Conversion.init({
      input,
      output,
      composable: true,
      tracks: "primary",
      showWarnings: false,
      trim: { start: await this.origin(start), end: Number.isFinite(end) ? this.first + end : undefined },
      video: { discard: true },
      audio: (track && (await audioOptions(track))) ?? { discard: true },
    });
    if (audio.discardedTracks.some(({ reason }) => reason !== "discarded_by_user")) throw new Trouble("noAudioCodec");
    try {
      await output.start();
      let count = 0;
      for await (const sample of frames) {
        const until = sample.timestamp;
        await video.add(sample).finally(() => sample.close());
        await audio.execute({ until });
        count++;
      }
      if (!count) throw new Trouble("noFrame");
      video.close();
      await audio.execute();
      await output.finalize();
    } catch (error) {
      await Promise.allSettled([audio.cancel(), output.cancel()]);
      throw error;
    }
  }

  /** The timestamp at which a result begins. An untrimmed one includes audio that precedes the first frame. */
  async origin(start: number): Promise<number> {
    const audio = start ? null : await this.track.input.getPrimaryAudioTrack();
    return audio ? Math.max(0, Math.min(this.first, await audio.getFirstTimestamp())) : this.first + start;
  }
}
