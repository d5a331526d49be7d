/** Saved styles, in this browser's local storage. Their style files run with `scenivid stylize --style`. */
import type { Backend, Options, Preset } from "../ui/backend.ts";
import { draw } from "../ui/controls.tsx";
import { backend, capabilities } from "../ui/state.ts";
import { load, store } from "../ui/storage.ts";
import { files } from "./files.ts";

const stored = () => load<Preset[]>("presets") ?? [];

/** The newest comes first: an id is the time of saving. */
function add(preset: Preset): void {
  const all = [preset, ...stored()].sort((one, other) => Number(other.id) - Number(one.id));
  if (!store("presets", all)) throw new Error("The browser has no storage space for this style.");
}

export const presets: Backend["presets"] = {
  // A preset of a style that the user opened from a file comes back with that file.
  list: async () =>
    stored()
      .filter(({ options }) => capabilities.value.styles.some(({ name }) => name === options.style))
      .map(preset => ({ ...preset, fileUrl: styleFile(preset) })),

  async save(name, source, at, options) {
    const { style, strength, ink, consistency } = options,
      canvas = document.createElement("canvas");
    const { image } = await backend.still(source, at, options, "thumbnail");
    draw(canvas, image, [Math.ceil(image.width / 2), Math.ceil(image.height / 2)], "high");
    image.close();
    const preset = {
      id: String(Date.now()),
      name,
      options: { style, strength, ink, consistency },
      imageUrl: canvas.toDataURL("image/jpeg"),
    };
    add(preset);
  },

  remove: async ({ id }) =>
    void store(
      "presets",
      stored().filter(preset => preset.id !== id),
    ),

  restore: async ({ fileUrl, ...preset }) => add(preset),
};

function styleFile({ name, options: { style, ...rest } }: Preset): string | undefined {
  if (!files.offered.some(offered => offered.name === style)) return undefined;
  const values: Partial<Options> & Record<string, unknown> = { description: name, base: style, ...rest };
  const lines = Object.entries(values)
    .filter(([, value]) => value !== null)
    .map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`);
  return `data:application/toml;charset=utf-8,${encodeURIComponent(lines.join(""))}`;
}
