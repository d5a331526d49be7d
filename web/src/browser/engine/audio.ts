/** What happens to a video's audio track in the MP4 that is written. */
import {
  getFirstEncodableAudioCodec,
  type AudioCodec,
  type ConversionAudioOptions,
  type InputAudioTrack,
} from "mediabunny";

/** Codecs that players expect in an MP4; they are copied. */
const COPIED: AudioCodec[] = ["aac", "mp3"];
/** Codecs that only some players take; they are copied if this browser can't convert them. */
const TOLERATED: AudioCodec[] = ["opus", "ac3", "eac3"];
/** Codecs that other audio is encoded to, the most widely played first. */
const ENCODED: AudioCodec[] = ["aac", "opus"];
/** A layout that every encoder accepts. */
const STEREO = { numberOfChannels: 2, sampleRate: 48_000 };

/** How to convert the track; null if this browser can't, so that the result has no audio. */
export async function audioOptions(track: InputAudioTrack): Promise<ConversionAudioOptions | null> {
  const source = await track.getCodec();
  if (source && COPIED.includes(source)) return {};
  if (source && (await track.canDecode())) {
    const own = { numberOfChannels: await track.getNumberOfChannels(), sampleRate: await track.getSampleRate() };
    for (const layout of [own, STEREO]) {
      const codec = await getFirstEncodableAudioCodec(ENCODED, layout);
      if (codec) return { codec, ...layout };
    }
  }
  return source && TOLERATED.includes(source) ? {} : null;
}

/** The track's codec as users know it. */
export async function audioName(track: InputAudioTrack): Promise<string> {
  const id = String((await track.getCodec()) ?? (await track.getInternalCodecId()));
  return /^sa(mr|wb)$/.test(id) ? "AMR" : id.replace(/^A_/, "").toUpperCase();
}
