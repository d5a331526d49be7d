/**
 * H.264 without a graphics card, as Chromium has it: that encoder draws what moves anew in each frame, a little
 * differently each time. So every frame is decoded again at once, and the next one is painted towards it.
 */
import { CustomVideoEncoder, EncodedPacket, registerEncoder, type VideoCodec, type VideoSample } from "mediabunny";

/** Milliseconds after which a frame counts as held back. */
const PATIENCE_MS = 10_000;

type Shown = VideoFrame | null;

class SeenEncoder extends CustomVideoEncoder {
  static wanted = false;
  /** The newest frame, as the film shows it; whoever takes it closes it. */
  static shown: Promise<Shown> = Promise.resolve(null);

  private encoder!: VideoEncoder;
  private decoder!: VideoDecoder;
  private show: (frame: Shown) => void = () => {};
  private blind = false;

  static override supports(codec: VideoCodec, { bitrateMode }: VideoEncoderConfig): boolean {
    return SeenEncoder.wanted && codec === "avc" && bitrateMode !== "quantizer";
  }

  init(): void {
    this.decoder = new VideoDecoder({ output: frame => this.show(frame), error: () => this.giveUp() });
    this.encoder = new VideoEncoder({
      output: (chunk, about) => {
        this.onPacket(EncodedPacket.fromEncodedChunk(chunk), about);
        if (this.blind) return;
        if (about?.decoderConfig)
          this.decoder.configure({
            ...about.decoderConfig,
            hardwareAcceleration: "prefer-software",
            optimizeForLatency: true,
          });
        this.decoder.decode(chunk);
      },
      error: error => {
        this.onError(error);
        this.giveUp();
      },
    });
    this.encoder.configure(this.config);
  }

  async encode(sample: VideoSample, options: VideoEncoderEncodeOptions): Promise<void> {
    const shown = new Promise<Shown>(resolve => {
      let waiting = true;
      const late = setTimeout(() => this.giveUp(), PATIENCE_MS);
      this.show = frame => {
        clearTimeout(late);
        if (waiting) resolve(frame);
        else frame?.close();
        waiting = false;
      };
      if (this.blind) this.show(null);
    });
    forget();
    SeenEncoder.shown = shown;
    const frame = sample.toVideoFrame();
    this.encoder.encode(frame, options);
    frame.close();
    await shown;
  }

  flush(): Promise<void> {
    return this.encoder.flush();
  }

  close(): void {
    this.giveUp();
    forget();
    for (const coder of [this.encoder, this.decoder]) if (coder.state !== "closed") coder.close();
  }

  private giveUp(): void {
    this.blind = true;
    this.show(null);
  }
}
registerEncoder(SeenEncoder);

/** Have films of this size encoded so, where the browser would take that encoder. */
export async function seeWhatIsEncoded(width: number, height: number): Promise<void> {
  const config: VideoEncoderConfig = { codec: "avc1.640028", width, height, hardwareAcceleration: "prefer-hardware" };
  // Other browsers' encoders may hold frames back, or change their colours a little each time.
  SeenEncoder.wanted =
    "userAgentData" in navigator &&
    !(await VideoEncoder.isConfigSupported(config)).supported &&
    Boolean((await VideoEncoder.isConfigSupported({ ...config, hardwareAcceleration: "prefer-software" })).supported);
}

/** Close the newest frame, where nobody took it. */
function forget(): void {
  void lastShown().then(frame => frame?.close());
}

/** The frame that was encoded last, as the film shows it; null where that isn't known. */
export function lastShown(): Promise<Shown> {
  const { shown } = SeenEncoder;
  SeenEncoder.shown = Promise.resolve(null);
  return shown;
}
