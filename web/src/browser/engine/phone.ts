/** Recognizes a phone's recording, by the same metadata as `scenivid.video.describe`. */
import { EncodedPacketSink, type InputVideoTrack } from "mediabunny";

/** The NAL unit type in which Dolby Vision stores its metadata. */
const DOLBY_VISION_RPU = 62;
/** A NAL unit type and an SEI payload type of ITU-T H.265. */
const PREFIX_SEI = 39;
const AMBIENT_VIEWING_ENVIRONMENT = 148;
/** Phones write length fields of this size before NAL units. */
const LENGTH_BYTES = 4;
const NAL_HEADER_BYTES = 2;
const MAKE_TAGS = ["com.apple.quicktime.make", "make", "©mak"];

export async function isFromPhone(track: InputVideoTrack): Promise<boolean> {
  const { raw = {} } = await track.input.getMetadataTags();
  if (Object.entries(raw).some(([name, value]) => isMakerTag(name.toLowerCase(), value))) return true;
  const packet = track.codec === "hevc" ? await new EncodedPacketSink(track).getFirstPacket() : null;
  return packet !== null && hasPhoneUnits(packet.data);
}

function isMakerTag(name: string, value: unknown): boolean {
  return name.startsWith("com.android.") || (MAKE_TAGS.includes(name) && value === "Apple");
}

/** Whether an HEVC packet has Dolby Vision or an ambient viewing environment. */
function hasPhoneUnits(data: Uint8Array): boolean {
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  for (let at = 0; at + LENGTH_BYTES < data.length; at += LENGTH_BYTES + view.getUint32(at)) {
    const unit = data.subarray(at + LENGTH_BYTES);
    const type = unit[0] >> 1;
    if (type === DOLBY_VISION_RPU) return true;
    if (type === PREFIX_SEI && unit[NAL_HEADER_BYTES] === AMBIENT_VIEWING_ENVIRONMENT) return true;
  }
  return false;
}
