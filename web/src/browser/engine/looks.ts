/** The colours of a look at any strength: `scenivid.styles.pyramid.palette`, as tables that the page was given. */
import { unpacked } from "./packed.ts";
import type { Style } from "./styles.ts";

export interface Colours {
  /** RGB for each red, green and blue, red first; null where the network's picture is coloured already. */
  table: Uint8Array | null;
  nodes: number;
  /** Share of the frame itself in the flat picture. */
  kept: number;
  /** Share of the painting in the finished picture. */
  share: number;
}

const loaded = new Map<string, Promise<Uint8Array>>();

export async function coloursAt({ name, look }: Style, strength: number): Promise<Colours> {
  if (!look) return { table: null, nodes: 0, kept: 0, share: strength };
  if (!loaded.has(name)) {
    const loading = unpacked(`styles/${name}.look.gz`).then(summed);
    loading.catch(() => loaded.delete(name)); // so that it can be tried again
    loaded.set(name, loading);
  }
  const tables = await loaded.get(name)!,
    { nodes, strengths } = look,
    size = 3 * nodes ** 3;
  const at = Math.max(strength, strengths[0]),
    next = Math.max(
      1,
      strengths.findIndex(known => known >= at),
    );
  const one = tables.subarray((next - 1) * size, next * size),
    other = tables.subarray(next * size, (next + 1) * size);
  const mixed = (at - strengths[next - 1]) / (strengths[next] - strengths[next - 1]);
  const table = one.map((value, index) => Math.round(value + mixed * (other[index] - value)));
  return { table, nodes, kept: 1 - (1 - look.kept) * at, share: strength / at };
}

/** Colours, of which the file has the steps from one to the next. */
function summed(steps: ArrayBuffer): Uint8Array {
  const colours = new Uint8Array(steps);
  for (let at = 3; at < colours.length; at++) colours[at] += colours[at - 3];
  return colours;
}
