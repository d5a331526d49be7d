/** What the page knows of the styles: `styles.json`, written by `export_styles.py` from the engine itself. */

export interface Style {
  name: string;
  /** Shorter side, in pixels, that it paints at; null for any. */
  inference_size: number | null;
  /** Darkness of its lines, 0 to 1. */
  ink: number;
  /** Sides of its pictures are multiples of this. */
  multiple: number;
  /** What colours its flat picture; null where the network does that. */
  look: Look | null;
}

export interface Look {
  /** Values of red, of green and of blue in a table. */
  nodes: number;
  /** For which there are tables, from the gentlest on. */
  strengths: number[];
  /** Share of the frame itself in the flat picture, at full strength. */
  kept: number;
}

/** Share of a new frame in the running mean, for still and for moving pixels; see `scenivid.stages.deflicker.formulas`. */
export interface Rates {
  still: number;
  moving: number;
  moving_px: number;
  oldest: number;
}

export interface Engine {
  ink: { tint: number[]; local: number };
  finish: {
    nearly: number;
    noise: number;
    follows: [number, number];
    most: number;
    boost: number;
    steepen: number;
    crisp: number;
    around: [number, number];
  };
  /** For equal steps of `--consistency` from 0 to 1. */
  deflicker: Rates[];
}

export interface Known {
  styles: Style[];
  engine: Engine;
}

export interface Size {
  width: number;
  height: number;
}

/**
 * A style from the metadata of a file that `scenivid styles export` wrote; null for any other file.
 *
 * ONNX is a Protocol Buffers message whose field 14 holds the metadata, each entry with a key (1) and a value (2).
 */
export function readStyle(name: string, onnx: Uint8Array): Style | null {
  const entries = fields(onnx)
    .filter(([number]) => number === 14)
    .map(([, entry]) => fields(entry).map(([, text]) => new TextDecoder().decode(text)));
  const {
    scenivid_range: range,
    scenivid_paint: side,
    scenivid_ink: ink = "0",
    scenivid_multiple: multiple,
  } = Object.fromEntries(entries);
  const style = {
    name,
    inference_size: side ? Number(side) : null,
    ink: Number(ink),
    multiple: Number(multiple),
    look: null,
  };
  const valid = range === "unit" && Number.isInteger(style.multiple) && style.multiple >= 1 && style.multiple <= 256;
  return valid && style.ink >= 0 && style.ink <= 1 && (style.inference_size ?? 16) >= 16 ? style : null;
}

/** The length-delimited fields of a message, with their numbers, up to the first that isn't valid. */
function fields(bytes: Uint8Array): [number, Uint8Array][] {
  const found: [number, Uint8Array][] = [];
  let at = 0;
  const varint = () => {
    let value = 0;
    for (let scale = 1; at < bytes.length; scale *= 128) {
      value += scale * (bytes[at] & 127);
      if (bytes[at++] < 128) break;
    }
    return value;
  };
  while (at < bytes.length && found.length < 1000) {
    const tag = varint(),
      length = varint();
    if (tag % 8 === 2) found.push([tag >> 3, bytes.subarray(at, (at += length))]);
    else if (tag % 8 || !tag) break;
  }
  return found;
}
