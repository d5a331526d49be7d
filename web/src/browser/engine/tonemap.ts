/**
 * HDR (PQ or HLG) to SDR with the formulas of `scenivid.video.tonemap`.
 *
 * Browsers tone-map differently for a 2D canvas and for WebGL, and both differ from `scenivid stylize`. Importing this
 * module makes `VideoSample.transform` read the HDR signal unconverted and tone-map it here, before any rotation or
 * scaling. Where a browser can't provide the signal, `transform` uses the browser's 2D canvas.
 */
import { registerVideoSampleTransformer, VideoSample } from "mediabunny";
import { Graphics, type Pass, type Texture } from "./gl.ts";

const TONEMAP = `#version 300 es
precision highp float;
uniform highp sampler2D image;
uniform vec2 size;
uniform float hlg;
uniform float phone;
out vec4 result;
const float WHITE = 203.0, PEAK = 1000.0; // cd/m²
const float M1 = 2610.0 / 16384.0, M2 = 2523.0 / 32.0, C1 = 3424.0 / 4096.0, C2 = 2413.0 / 128.0, C3 = 2392.0 / 128.0;
const mat3 TO_BT709 = mat3(1.6605, -0.1246, -0.0182, -0.5876, 1.1329, -0.1006, -0.0728, -0.0083, 1.1187);
vec3 pqToLight(vec3 signal) { // SMPTE ST 2084
  vec3 power = pow(max(signal, 1e-6), vec3(1.0 / M2));
  return 1e4 * pow(max(power - C1, 1e-9) / (C2 - C3 * power), vec3(1.0 / M1));
}
float lightToPq(float light) {
  float power = pow(light / 1e4, M1);
  return pow((C1 + C2 * power) / (1.0 + C3 * power), M2);
}
vec3 hlgToLight(vec3 signal) { // ITU-R BT.2100: inverse OETF, then OOTF
  vec3 scene = mix(signal * signal / 3.0, (exp((signal - 0.55991073) / 0.17883277) + 0.28466892) / 12.0, step(0.5, signal));
  return PEAK * pow(max(dot(scene, vec3(0.2627, 0.6780, 0.0593)), 1e-9), 0.2) * scene;
}
float rollOff(float light) { // ITU-R BT.2390, section 5.4.1
  float peak = lightToPq(PEAK), top = lightToPq(WHITE) / peak, knee = 1.5 * top - 0.5;
  float t = (min(lightToPq(light) / peak, 1.0) - knee) / (1.0 - knee);
  if (t <= 0.0) return light;
  return pqToLight(vec3(peak * (mix(knee, top, smoothstep(0.0, 1.0, t)) + t * (1.0 - t) * (1.0 - t) * (1.0 - knee)))).r;
}
float compressPhoneLight(float light) {
  const float SLOPE = 2.5, KNEE = 0.01;
  float relative = min(light / PEAK, 1.0);
  return WHITE * relative * SLOPE / (1.0 + (SLOPE - 1.0) * max(relative, KNEE));
}
float largest(vec3 colour) { return max(colour.r, max(colour.g, colour.b)); }
void main() {
  vec3 signal = texture(image, vec2(gl_FragCoord.x, size.y - gl_FragCoord.y) / size).rgb;
  vec3 light = hlg > 0.5 ? hlgToLight(signal) : pqToLight(signal);
  float brightest = max(largest(light), 1e-4);
  float mapped = phone > 0.5 ? compressPhoneLight(brightest) : rollOff(brightest);
  vec3 linear = TO_BT709 * light * (mapped / brightest / WHITE);
  // Colours outside the gamut are desaturated at constant luminance.
  float luma = clamp(dot(linear, vec3(0.2126, 0.7152, 0.0722)), 0.0, 1.0), low = -largest(-linear), high = largest(linear);
  float saturation = min(low < 0.0 ? luma / (luma - low) : 1.0, high > 1.0 ? (1.0 - luma) / (high - luma) : 1.0);
  result = vec4(pow(clamp(mix(vec3(luma), linear, saturation), 1e-9, 1.0), vec3(1.0 / 2.4)), 1);
}`;

/** Samples that a phone recorded. `transform` has no argument that could carry this to the transformer. */
export const phoneSamples = new WeakSet<VideoSample>();

class ToneMapper {
  readonly graphics = new Graphics();
  /** Whether this browser uploads HDR frames without converting them. */
  readonly works: boolean;
  private readonly pass: Pass = this.graphics.pass(TONEMAP);
  private readonly image: Texture;

  constructor() {
    const { gl } = this.graphics;
    gl.pixelStorei(gl.UNPACK_COLORSPACE_CONVERSION_WEBGL, gl.NONE);
    this.image = { handle: gl.createTexture(), width: 2, height: 2, kind: gl.TEXTURE_2D };
    gl.bindTexture(gl.TEXTURE_2D, this.image.handle);
    gl.texParameteri(gl.TEXTURE_2D, gl.TEXTURE_MIN_FILTER, gl.LINEAR);
    this.works = this.probe();
  }

  /** The frame in SDR, with square pixels and not rotated; the canvas holds it until the next call. */
  map(sample: VideoSample): OffscreenCanvas {
    const { canvas } = this.graphics,
      { squarePixelWidth: width, squarePixelHeight: height } = sample;
    if (canvas.width !== width || canvas.height !== height) [canvas.width, canvas.height] = [width, height];
    this.upload(sample.toVideoFrame());
    const isHlg = String(sample.colorSpace.transfer) === "hlg";
    this.pass(null, { image: this.image, hlg: Number(isHlg), phone: Number(isHlg && phoneSamples.has(sample)) });
    this.graphics.check();
    return canvas;
  }

  private upload(frame: VideoFrame): void {
    const { gl } = this.graphics;
    gl.bindTexture(gl.TEXTURE_2D, this.image.handle);
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.RGBA, gl.RGBA, gl.UNSIGNED_BYTE, frame);
    frame.close();
  }

  /** Upload an HLG frame of one known colour and read it back. */
  private probe(): boolean {
    const colorSpace = {
      primaries: "bt2020",
      transfer: "hlg",
      matrix: "bt2020-ncl",
      fullRange: false,
    } as unknown as VideoColorSpaceInit;
    try {
      this.upload(
        new VideoFrame(Uint8Array.of(126, 126, 126, 126, 106, 147), {
          format: "I420",
          codedWidth: 2,
          codedHeight: 2,
          timestamp: 0,
          colorSpace,
        }),
      );
    } catch {
      return false; // the browser doesn't know this colour space
    }
    const pixel = this.graphics.read(this.image);
    return [160, 120, 81].every((expected, channel) => Math.abs(pixel[channel] - expected) < 6);
  }
}

let mapper: ToneMapper | null = null;

export function isHdr({ colorSpace }: VideoSample): boolean {
  return ["pq", "hlg"].includes(String(colorSpace.transfer));
}

registerVideoSampleTransformer(async (sample, { width, height, fit, rotation, flip }) => {
  if (!isHdr(sample)) return null;
  try {
    if (!mapper || mapper.graphics.lost) mapper = new ToneMapper();
  } catch {
    return null; // there is no WebGL
  }
  if (!mapper.works) return null;
  const sdr = new VideoSample(mapper.map(sample), {
    timestamp: sample.timestamp,
    duration: sample.duration,
    rotation,
    flip,
  });
  try {
    return await sdr.transform({ width, height, fit });
  } finally {
    sdr.close();
  }
});
