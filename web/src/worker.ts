/** The studio behind the page: everything that takes time happens here. */
import { Artist } from "./artist.ts";
import { Film, fitted, type Clip } from "./film.ts";
import { download } from "./packed.ts";
import { Painter, type Backend } from "./painter.ts";
import { newStore, type Store } from "./storage.ts";
import type { Known, Size, Style } from "./styles.ts";
import { Trouble } from "./trouble.ts";

/** Milliseconds between two pictures of a film that is being painted. */
const SHOWN_MS = 400;

export type Source = ({ kind: "film" } & Clip) | ({ kind: "picture" } & Size);

export interface Look {
  style: string;
  /** 0 is the source, 1 the full style. */
  strength: number;
  /** Whether each frame of a film is painted alone; for measuring. */
  alone?: boolean;
}

export interface Progress {
  share: number;
  frames: number;
  picture: ImageBitmap | null;
}

let artist: Artist, styles: Style[];
let film: Film | null = null, picture: ImageBitmap | null = null;
let store: Store | null = null;
/** Calls run one at a time, in order: they share the runtime, the textures and the open file. */
let queue: Promise<unknown> = Promise.resolve();
/** One controller for each conversion that is running or queued, the oldest first. */
const conversions: AbortController[] = [];
/** Time and style of the frame that was painted last; null where it was another picture. */
let latest: string | null = null;

const studio = {
  /** Load the runtime and run the network once, which shows that the backend works. */
  async begin(backend: Backend): Promise<{ styles: Style[]; where: string }> {
    const [known, painter] = await Promise.all([
      download("styles/styles.json").then(answer => answer.json() as Promise<Known>),
      Painter.open(backend),
    ]);
    const [{ name, multiple }] = known.styles, side = 4 * multiple;
    await painter.paint(name, { values: new Float32Array(3 * side * side), channels: 3, width: side, height: side });
    artist = new Artist(painter, known);
    styles = known.styles;
    return { styles, where: painter.where };
  },

  async open(file: File): Promise<Source> {
    picture?.close();
    film = picture = latest = null;
    const still = file.type.startsWith("image/") ? await createImageBitmap(file).catch(() => null) : null;
    if (still) {
      const size = fitted(still);
      picture = await createImageBitmap(still, { resizeWidth: size.width, resizeHeight: size.height, resizeQuality: "high" });
      return { kind: "picture", ...size };
    }
    if (file.type.startsWith("image/")) throw new Trouble(`${file.name} is an image that this browser can't read. JPEG, PNG and WebP work everywhere.`);
    film = await Film.open(file);
    return { kind: "film", ...film.clip };
  },

  /** The source's frame at a time. */
  async source(time: number): Promise<ImageBitmap> {
    return frame(time);
  },

  /** The same, painted. */
  async paint(time: number, look: Look): Promise<ImageBitmap> {
    const wished = `${time} ${look.style}`;
    const canvas = wished === latest && !artist.lost ? await artist.again(look.strength) : await painted(await frame(time), look);
    latest = wished;
    return createImageBitmap(canvas);
  },

  /** A picture from the camera, painted. */
  async live(image: ImageBitmap, look: Look): Promise<ImageBitmap> {
    return createImageBitmap(await painted(image, look));
  },

  /** The finished picture, as a file. */
  async save(look: Look): Promise<Blob> {
    return (await painted(await frame(0), look)).convertToBlob({ type: "image/png" });
  },

  /** The finished film, as a file. */
  async convert(look: Look, part: { start: number; end: number } | null): Promise<Blob> {
    const { signal } = conversions[0];
    signal.throwIfAborted();
    await store?.forget();
    store = await newStore();
    const style = named(look.style), { clip } = film!;
    let frames = 0, share = 0, shown = 0;
    latest = null;
    artist.begin();
    try {
      await film!.convert(store.into, part, signal, async (image, before) => {
        const canvas = await artist.next(image, clip, style, look.strength, look.alone ? null : before);
        frames++;
        let picture: ImageBitmap | null = null;
        if (performance.now() - shown > SHOWN_MS) {
          picture = await createImageBitmap(canvas);
          shown = performance.now();
        }
        const progress: Progress = { share, frames, picture };
        self.postMessage({ progress }, picture ? [picture] : []);
        return canvas;
      }, now => (share = now));
      artist.check();
      return await store.file();
    } catch (error) {
      await store.forget();
      throw error;
    }
  },

  async cancel(): Promise<void> {
    for (const conversion of conversions) conversion.abort();
  },
};

export type Studio = typeof studio;

self.onmessage = async ({ data: { id, name, words } }: MessageEvent<{ id: number; name: keyof Studio; words: unknown[] }>) => {
  const call = () => (studio[name] as (...words: unknown[]) => Promise<unknown>)(...words);
  if (name === "convert") conversions.push(new AbortController());
  const turn = name === "cancel" ? call() : queue.then(call).finally(() => name === "convert" && conversions.shift());
  if (name !== "cancel") queue = turn.catch(() => {});
  try {
    const result = await turn;
    self.postMessage({ id, result }, result instanceof ImageBitmap ? [result] : []);
  } catch (error) {
    const { message, name: kind } = error as Error;
    self.postMessage({ id, error: { message, kind: error instanceof Trouble ? "Trouble" : kind } });
  }
};

/** The caller closes it. */
function frame(time: number): Promise<ImageBitmap> {
  return picture ? createImageBitmap(picture) : film!.frame(time);
}

/** Closes `image`. */
function painted(image: ImageBitmap, look: Look): Promise<OffscreenCanvas> {
  latest = null;
  return artist.still(image, { width: image.width, height: image.height }, named(look.style), look.strength).finally(() => image.close());
}

function named(name: string): Style {
  return styles.find(style => style.name === name) ?? styles[0];
}
