/** Opening files and results, and starting the jobs of files that were still being opened. */
import { batch } from "@preact/signals";
import type { Job, Painting, ShotOptions, Source } from "./backend.ts";
import type { Step } from "./history.ts";
import { localError, parseTime, t } from "./i18n.ts";
import { setPaintings } from "./keyframe-edits.ts";
import { playResult, watched } from "./playback.ts";
import { formatObject, parseObject } from "./selections.ts";
import {
  backend,
  cameraOpen,
  capabilities,
  type Clip,
  chosenFrames,
  clip,
  clipOf,
  clips,
  compared,
  currentKey,
  failure,
  frame,
  jobOf,
  NEW_TRIP,
  omitsObjects,
  optionsOf,
  playing,
  presets,
  rangeOf,
  report,
  revision,
  selectedClips,
  setOptions,
  type Settings,
  sourceIdOf,
  styleChanges,
  trimKey,
  trimTo,
  updateClip,
} from "./state.ts";

let lastKey = 0;
/** Files are opened one after the other. */
let opening = Promise.resolve();

export const newClip = (title: string, more: Partial<Clip>): Clip => ({
  key: ++lastKey,
  title,
  selected: true,
  start: null,
  duration: null,
  mask: null,
  keep_face: null,
  character: null,
  object: null,
  shots: null,
  ...more,
});
const identity = (file?: File) => `${file?.name}/${file?.size}/${file?.lastModified}`;

export function showClip(next: Clip | undefined): void {
  batch(() => {
    if (next?.key !== currentKey.value) updateClip(currentKey.value, { frame: frame.value });
    [currentKey.value, playing.value, cameraOpen.value, failure.value] = [next?.key ?? null, false, false, null];
    if (!next?.source) return;
    const [first, end] = rangeOf(next, next.source),
      poster = Math.ceil((next.source.poster ?? 0) * next.source.rate - 0.01);
    frame.value = next.frame ?? chosenFrames.value[next.source.id] ?? Math.max(first, Math.min(poster, end - 1));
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

export const submitClip = (one: Clip, shared: Settings) =>
  backend.submit(one.source!, optionsOf(one, shared), omitsObjects(one, shared)).catch(report);

async function open({ key, file, opening }: Clip): Promise<void> {
  const { signal } = opening!;
  try {
    signal.throwIfAborted();
    const source = await openFile(file!, { signal, onProgress: progress => updateClip(key, { progress }) });
    signal.throwIfAborted();
    const limit = Math.round((backend.defaultDuration ?? Infinity) * source.rate),
      { pending } = clipOf(key)!,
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
      if (key === currentKey.value && !cameraOpen.value) showClip(clipOf(opened));
      else if (key === currentKey.value) currentKey.value = opened;
    });
    if (pending) await submitClip(clipOf(opened)!, pending);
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

/** Returns the step that undoes it. */
export function removeClip(one: Clip): Step {
  const { key, source } = one,
    index = clips.value.findIndex(other => other.key === key);
  one.opening?.abort();
  batch(() => {
    clips.value = clips.value.filter(other => other.key !== key);
    if (source) chosenFrames.value = { ...chosenFrames.value, [source.id]: undefined };
    if (key === currentKey.value) showClip(clips.value[index] ?? clips.value.at(-1));
  });
  return { lists: { ...one, opening: undefined, pending: undefined, checking: undefined }, index };
}

/** Brings back a removed clip with its edits. If its file has been added again meanwhile, it takes that one's place. */
export function listAgain(removed: Clip, index: number): void {
  if (removed.file && !removed.source) return addFiles([removed.file]);
  const restored = { ...removed, key: ++lastKey };
  clips.value = clips.value.filter(one => sourceIdOf(one) !== sourceIdOf(removed)).toSpliced(index, 0, restored);
  showClip(restored);
}

/** The painting that an entry of the option `painted` stands for. */
export function toPainting(entry: string, known: Painting[] = []): Painting {
  const [image, seconds] = entry.split("@"),
    time = seconds ? Number(seconds) : null;
  return { ...known.find(one => one.image === image && one.time === time), image, time, problem: null };
}

/** A job that a script has submitted may give a time as text. */
const toSeconds = (time: number | string, { rate }: Source) =>
  typeof time === "number" ? time : parseTime(time.replace(/s$/, ""), rate);

/** Objects with their times in seconds. Those without a time are selected at `start`. */
const objectsInSeconds = (values: string[] | string, start: number, of: Source) =>
  [values].flat().map(value => formatObject(parseObject(value, time => toSeconds(time ?? start, of))));

function inSeconds(entry: ShotOptions, of: Source): ShotOptions {
  const at = toSeconds(entry.at, of);
  return { ...entry, at, ...(entry.object && { object: objectsInSeconds(entry.object, at, of) }) };
}

/** Goes to the clip of a job and plays its result. That changes no option. */
export async function watchJob({ id, source }: Job): Promise<void> {
  const listed = clips.value.find(one => one.source?.id === source.id);
  if (!listed) addSource(await backend.find!(source.id));
  else if (listed !== clip.value || cameraOpen.value) showClip(listed);
  compared.value = null;
  watched.value = id;
  playResult();
}

/** Replaces the options of the clip in view by those of one of its jobs. */
export function adoptOptions({
  id,
  source: { isImage },
  options: { format, painted, propagation, ...rest },
  keyframes,
}: Job): void {
  const source = clip.value!.source!;
  batch(() => {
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
      object: rest.object && objectsInSeconds(rest.object, rest.start ?? 0, source),
      shots: rest.shots?.map(entry => inSeconds(entry, source)) ?? null,
      [isImage ? "picture" : "format"]: format,
    });
    updateClip(currentKey.value, { opened: { job: id, options: optionsOf(clip.value) } });
  });
}

export async function loadPresets(): Promise<void> {
  presets.value = (await backend.presets?.list()) ?? [];
}
