/** Opening files, remembering them across reloads, and starting their jobs. */
import { batch, effect } from "@preact/signals";
import type { Failure, Job, Painting, ShotOptions, Source, Trim } from "./backend.ts";
import { localError, parseTime, t } from "./i18n.ts";
import { setPaintings } from "./keyframe-edits.ts";
import { playResult } from "./playback.ts";
import {
  backend,
  cameraOpen,
  capabilities,
  type Clip,
  clip,
  clips,
  currentKey,
  failure,
  frame,
  imagesOf,
  jobOf,
  NEW_TRIP,
  optionsOf,
  playing,
  presets,
  type Propagated,
  rangeOf,
  report,
  revision,
  type RoundTrip,
  selectedClips,
  setOptions,
  shotChosen,
  sourceIdOf,
  styleChanges,
  trimKey,
  trimTo,
  updateClip,
} from "./state.ts";
import { load, store } from "./storage.ts";

/** A clip in `localStorage`, in the format of earlier versions. */
type StoredClip = {
  name: string;
  title?: string;
  ticked?: boolean;
  seen: boolean;
  mask?: string | null;
  keep_face?: string[] | null;
  character?: string[] | null;
  shots?: ShotOptions[] | null;
  part?: Partial<Trim>;
  own?: { painted: string[]; taken: boolean } & Omit<Propagated, "images" | "active">;
  trip?: RoundTrip;
};

let lastKey = 0;
/** Files are opened one after the other. */
let opening = Promise.resolve();

const newClip = (title: string, more: Partial<Clip>): Clip => ({
  key: ++lastKey,
  title,
  selected: true,
  start: null,
  duration: null,
  mask: null,
  keep_face: null,
  character: null,
  shots: null,
  ...more,
});
const byKey = (key: number) => clips.value.find(one => one.key === key);
const identity = (file?: File) => `${file?.name}/${file?.size}/${file?.lastModified}`;

export function showClip(next: Clip | undefined): void {
  batch(() => {
    if (next?.key !== currentKey.value) {
      updateClip(currentKey.value, { frame: frame.value });
      shotChosen.value = false;
    }
    [currentKey.value, playing.value, cameraOpen.value, failure.value] = [next?.key ?? null, false, false, null];
    if (!next?.source) return;
    const [first, end] = rangeOf(next, next.source),
      poster = Math.ceil((next.source.poster ?? 0) * next.source.rate - 0.01);
    frame.value = next.frame ?? Math.max(first, Math.min(poster, end - 1));
  });
}

/** Lists these clips, selects them, and shows the first. Of the others, only those that `stays` accepts remain selected. */
function select(chosen: Clip[], stays: (one: Clip) => boolean = () => false): void {
  const all = [...new Set([...clips.value, ...chosen])];
  batch(() => {
    clips.value = all.map(one => ({ ...one, selected: chosen.includes(one) || (one.selected && stays(one)) }));
    if (chosen[0].key !== currentKey.value || cameraOpen.value) showClip(chosen[0]);
  });
}

export function addFiles(files: File[]): void {
  const isStyle = (file: File) => backend.styleFiles?.suffixes.some(suffix => file.name.toLowerCase().endsWith(suffix));
  files.filter(isStyle).forEach(file => addStyle(file).catch(report));
  const chosen = files
    .filter(file => !isStyle(file))
    .map(file => {
      const known = clips.value.find(one => !one.error && identity(one.file) === identity(file));
      const fresh = known ?? newClip(file.name, { file, opening: new AbortController() });
      if (!known) opening = opening.then(() => open(fresh));
      return fresh;
    });
  if (chosen.length) select(chosen, one => !jobOf(one));
}

export async function addStyle(file: File): Promise<void> {
  const style = await backend.styleFiles!.load(file),
    { styles } = capabilities.value;
  capabilities.value = { ...capabilities.value, styles: [...styles.filter(({ name }) => name !== style.name), style] };
  setOptions(styleChanges(style.name));
  revision.value++; // it may have replaced a style of the same name
  await loadPresets();
}

export const openFile: typeof backend.open = async (file, request) => {
  if (!file.size) throw localError(t("file_empty"));
  return backend.open(file, request);
};

async function open({ key, file, opening }: Clip): Promise<void> {
  const { signal } = opening!;
  try {
    signal.throwIfAborted();
    const source = await openFile(file!, { signal, onProgress: progress => updateClip(key, { progress }) });
    signal.throwIfAborted();
    const limit = Math.round((backend.defaultDuration ?? Infinity) * source.rate),
      { pending } = byKey(key)!,
      listed = clips.value.find(one => sourceIdOf(one) === source.id); // after a reload, no clip knows its file
    const opened = listed?.key ?? key;
    batch(() => {
      updateClip(opened, {
        source,
        file,
        error: undefined,
        progress: undefined,
        ...(listed ? { selected: true } : { frame: undefined }),
        ...(!listed && source.frames > 1.2 * limit && trimTo(0, limit, source)),
      });
      if (listed) clips.value = clips.value.filter(one => one.key !== key);
      if (key === currentKey.value && !cameraOpen.value) showClip(byKey(opened));
      else if (key === currentKey.value) currentKey.value = opened;
    });
    if (pending) await backend.submit(source, optionsOf(byKey(opened), pending)).catch(report);
  } catch (error) {
    if (signal.aborted) return;
    updateClip(key, { error: error as Error, progress: undefined });
    const usable = selectedClips.value[0] ?? clips.value.find(one => one.source);
    if (key === currentKey.value && usable) showClip(usable);
  }
  updateClip(key, { pending: undefined });
}

/** Adds a source that the back end has already. */
export function addSource(source: Source): void {
  const listed = () => clips.value.find(one => sourceIdOf(one) === source.id);
  updateClip(listed()?.key ?? null, { source, error: undefined });
  select([listed() ?? newClip(source.title, { source })]);
}

export function removeClip({ key, source, opening }: Clip): void {
  const index = clips.value.findIndex(one => one.key === key);
  opening?.abort();
  batch(() => {
    clips.value = clips.value.filter(one => one.key !== key);
    if (key === currentKey.value) showClip(clips.value[index] ?? clips.value.at(-1));
  });
  if (source) backend.close?.(source.id);
}

/** The painting that an entry of the option `painted` stands for. */
function toPainting(entry: string, known: Painting[] = []): Painting {
  const [image, seconds] = entry.split("@"),
    time = seconds ? Number(seconds) : null;
  return { ...known.find(one => one.image === image && one.time === time), image, time, problem: null };
}

/** A job that a script has submitted may give the time of a shot as text. */
const inSeconds = (entry: ShotOptions, { rate }: Source): ShotOptions =>
  typeof entry.at === "number" ? entry : { ...entry, at: parseTime(String(entry.at).replace(/s$/, ""), rate) };

/** Goes back to the clip and the options of a job, and plays its result. */
export async function openJob({
  id,
  source: { id: name, isImage },
  options: { format, painted, propagation, ...rest },
  keyframes,
}: Job): Promise<void> {
  const source = clips.value.find(one => one.source?.id === name)?.source ?? (await backend.find!(name));
  batch(() => {
    addSource(source);
    const trip = { ...(clip.value!.trip ?? NEW_TRIP), open: false },
      trim = trimKey(rest);
    const partial = clip.value!.painted?.trim !== trim; // previews use the range that was propagated last
    updateClip(
      currentKey.value,
      !painted
        ? { trip }
        : {
            trip: { ...trip, propagation },
            painted: {
              images: painted,
              propagation,
              trim,
              partial,
              keyframes: keyframes ?? { times: [], next: null },
              active: true,
            },
          },
    );
    if (painted)
      setPaintings(
        painted.map(entry => toPainting(entry, trip.paintings)),
        trip.paintings.length ? "replaced" : "added",
        painted.length,
      );
    setOptions({
      ...rest,
      shots: rest.shots?.map(entry => inSeconds(entry, source)) ?? null,
      [isImage ? "picture" : "format"]: format,
    });
    updateClip(currentKey.value, { opened: { job: id, options: optionsOf(clip.value) } });
  });
  playResult();
}

/** After any other error, such as one in the server's configuration, the file is still there. */
const hasExpired = (error: Failure) => error.status === 404;
const isKept = (id: string) =>
  backend.find!(id).then(
    () => true,
    error => !hasExpired(error),
  );

/** A stored clip's keyframes and sheets, without the images that have expired. */
async function restoreKeyframes({ own, trip: stored }: StoredClip): Promise<Pick<Clip, "trip" | "painted">> {
  const { painted: images = [], taken: active = false, ...rest } = own ?? {};
  const trip = { ...NEW_TRIP, paintings: images.map(entry => toPainting(entry)), ...stored };
  const ids = imagesOf(trip),
    kept = await Promise.all(ids.map(isKept));
  const exists = (id = "") => kept[ids.indexOf(id)] ?? false;
  const keep = (list: Painting[]) =>
    list.filter(({ image }) => exists(image)).map(one => (exists(one.aligned) ? one : { ...one, aligned: undefined }));
  const [past, future] = [trip.past, trip.future].map(edits =>
    edits.map(edit => ({ ...edit, paintings: keep(edit.paintings) })),
  );
  return {
    trip: {
      ...trip,
      paintings: keep(trip.paintings),
      past,
      future,
      incoming: trip.incoming.filter(exists),
      sheets: trip.sheets?.list.every(exists) ? trip.sheets : undefined,
    },
    painted: own && images.every(entry => exists(toPainting(entry).image)) ? { ...rest, images, active } : undefined,
  };
}

const toStored = ({ images, active, ...rest }: Propagated): StoredClip["own"] => ({
  ...rest,
  painted: images,
  taken: active,
});

/** A clip whose source has expired is dropped. One that can't be opened now keeps its edits, and shows the error. */
async function restoreClip(stored: StoredClip): Promise<Clip | undefined> {
  const {
    name,
    title = name,
    ticked = true,
    mask = null,
    keep_face = null,
    character = null,
    shots = null,
    part,
  } = stored;
  const edits = { selected: ticked, mask, keep_face, character, shots, ...part, ...(await restoreKeyframes(stored)) };
  return backend.find!(name).then(
    source => newClip(source.title, { source, ...edits }),
    error => (hasExpired(error) ? undefined : newClip(title, { error, unavailableId: name, ...edits })),
  );
}

function storeClip(one: Clip): StoredClip {
  const { key, title, selected, mask, keep_face, character, shots, start, duration, painted, trip } = one;
  return {
    name: sourceIdOf(one)!,
    title,
    ticked: selected,
    seen: key === currentKey.value,
    mask,
    keep_face,
    character,
    shots,
    part: { start, duration },
    own: painted && toStored(painted),
    trip,
  };
}

/** Lists the clips of the last visit again, as far as the back end still has them, and keeps the list stored. */
export async function restoreClips(): Promise<void> {
  if (!backend.persistent) return;
  const stored = load<StoredClip[]>("tray") ?? [];
  const found = await Promise.all(stored.map(restoreClip));
  clips.value = found.filter(one => one !== undefined);
  showClip(found[stored.findIndex(({ seen }) => seen)] ?? clips.value[0]);
  effect(() => void store("tray", clips.value.filter(sourceIdOf).map(storeClip)));
}

export async function loadPresets(): Promise<void> {
  presets.value = (await backend.presets?.list()) ?? [];
}
