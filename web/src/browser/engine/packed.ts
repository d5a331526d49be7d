import { Trouble } from "../trouble.ts";

/** Fetch a file of this release. Its folder disappears from the server when a new release is published. */
export async function download(address: string): Promise<Response> {
  const answer = await fetch(address);
  if (answer.status === 404) throw new Trouble("newVersion");
  if (!answer.ok) throw new Error(`${address} could not be loaded: ${answer.status}`);
  return answer;
}

/** A packed file's bytes; some servers unpack it on the way. */
export async function unpacked(address: string): Promise<ArrayBuffer> {
  const answer = await download(address);
  const packed = await answer.arrayBuffer(),
    [first, second] = new Uint8Array(packed);
  if (first !== 0x1f || second !== 0x8b) return packed;
  return new Response(new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer();
}
