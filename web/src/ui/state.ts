/** The state of the page: options, clips, jobs and the playhead. Everything that is shown is derived from it. */
import { batch, computed, signal } from "@preact/signals";
import type {
  Backend,
  Capabilities,
  Failure,
  Job,
  Keyframes,
  Options,
  Painting,
  Preset,
  Progress,
  Sheets,
  ShotOptions,
  Source,
  Trim,
} from "./backend.ts";
import { withoutPaints } from "./characters.ts";
import { entryOf, listShots, type Shot, shotAt } from "./cuts.ts";
import { frameFrom } from "./i18n.ts";
import { needsCels, parseObject } from "./selections.ts";
import { loadForTab, renameKeys, storeForTab } from "./storage.ts";
import { ENGINE_DEFAULTS, STYLE_OPTIONS } from "./style-options.ts";

/** The options that each clip has for itself. */
export const CLIP_OPTIONS = {
  start: null,
  duration: null,
  mask: null,
  keep_face: null,
  character: null,
  object: null,
  shots: null,
};
export const DEFAULTS: Options = {
  style: "",
  ...STYLE_OPTIONS,
  ...CLIP_OPTIONS,
  painted: null,
  propagation: null,
  quality: null,
  size: null,
  format: null,
  hdr: null,
};
/** What null stands for, unless the style says otherwise. */
const NEUTRAL = {
  ...ENGINE_DEFAULTS,
  sky: "keep",
  glow: 0,
  faces: "keep",
  only: "all",
  layers: "off",
  captions: "stylize",
  ink: 0.3,
} as const;

/** The options that can't be null. They follow the style, until the user changes them. */
const AMOUNTS = ["strength", "consistency", "inference_size"] as const;

/** The options that all clips share. `picture` is the format of images. */
export type Settings = Options & { picture: string | null };

/** A change to `n` keyframes. */
export type KeyframeChange = { kind: "added" | "replaced" | "removed" | "moved"; n: number };

/** A clip's round trip through an image editor. Images are ids of sources. */
export interface RoundTrip {
  open: boolean;
  /** A sheet or a frame was copied or saved. */
  exported: boolean;
  /** `trim` is the `trimKey` that they were made for, and `index` the one in view. */
  sheets?: Sheets & { trim: string; index?: number };
  /** The panel offers a single frame in place of the sheets. */
  single?: boolean;
  /** The times of the single frames that were saved, newest first. */
  savedTimes: number[];
  /** Images that have yet to be located. */
  incoming: string[];
  paintings: Painting[];
  lastChange?: KeyframeChange;
  propagation: Options["propagation"];
}
export const NEW_TRIP: RoundTrip = {
  open: false,
  exported: false,
  savedTimes: [],
  incoming: [],
  paintings: [],
  propagation: null,
};
export const imagesOf = ({ sheets, incoming, paintings } = NEW_TRIP): string[] => [
  ...new Set([
    ...(sheets?.list ?? []),
    ...incoming,
    ...paintings.flatMap(({ image, aligned = image }) => [image, aligned]),
  ]),
];

/** Keyframes that have been propagated, so that previews can show them. */
export interface Propagated {
  images: string[];
  /** They replace the style. Otherwise, transparent ones lie over it. */
  active: boolean;
  keyframes?: Keyframes;
  propagation?: Options["propagation"];
  /** The `trimKey` of their range; without it, they cover the whole video. */
  trim?: string;
  /** Previews may cover only a part of that range. */
  partial?: boolean;
  notes?: string[];
}

export interface Clip extends Pick<Options, keyof typeof CLIP_OPTIONS> {
  key: number;
  title: string;
  selected: boolean;
  file?: File;
  /** Missing while the file is being opened, and if that failed. */
  source?: Source;
  /** The id of a stored clip's source, if `error` kept that from opening. */
  unavailableId?: string;
  progress?: Progress;
  error?: Failure;
  opening?: AbortController;
  /** A job with these settings starts as soon as the file is open. */
  pending?: Settings;
  /** The back end is checking who a face was said to be. It gives false if that was refused. */
  checking?: Promise<boolean>;
  /** The playhead, while another clip is shown. */
  frame?: number;
  trip?: RoundTrip;
  painted?: Propagated;
  /** A job whose options were taken over counts as the clip's job until they change. */
  opened?: { job: string; options: Options };
}

export let backend: Backend;
export const capabilities = signal<Capabilities>({ styles: [], options: [], formats: [] });
export const jobs = signal<Job[]>([]);
export const presets = signal<Preset[]>([]);
export const clips = signal<Clip[]>([]);
export const currentKey = signal<number | null>(null);
export const cameraOpen = signal(false);
export const frame = signal(0);
/** By source: a frame of the shot that the user has chosen to change alone. Playback doesn't move it. */
export const chosenFrames = signal<Record<string, number | undefined>>({});
/** The id of the object that the panel edits. */
export const selectedObject = signal<string | null>(null);
export const playing = signal(false);
/** The preset that is shown on the left side in place of the source. */
export const compared = signal<Preset | null>(null);
/** Incrementing it renders all previews again. */
export const revision = signal(0);
export const failure = signal<Failure | null>(null);
/** The option that the user changed last, if it was a single one. */
export const lastChanged = signal<string | null>(null);

const stored = loadForTab<{ style: string; dials: Partial<Settings> & { own_ink?: boolean } }>("dials");
export const settings = signal<Settings>({
  ...DEFAULTS,
  picture: null,
  ...renameKeys(stored?.dials ?? {}),
  ...CLIP_OPTIONS,
  style: stored?.style ?? "",
  ...(stored?.dials?.own_ink === false && { ink: null }),
});

export const clip = computed(() => clips.value.find(({ key }) => key === currentKey.value));
export const source = computed(() => (cameraOpen.value ? undefined : clip.value?.source));
export const trip = computed(() => (source.value && clip.value!.trip) ?? NEW_TRIP);
export const selectedClips = computed(() => clips.value.filter(({ selected, error }) => selected && !error));
export const options = computed(() => optionsOf(cameraOpen.value ? undefined : clip.value));
export const takesShots = computed(
  () => supports("shots") && source.value?.isImage === false && !options.value.painted,
);
export const chosenFrame = computed(() => (takesShots.value ? chosenFrames.value[source.value!.id] : undefined));
export const editsShot = computed(() => chosenFrame.value !== undefined);
export const shotEntries = computed(() => (takesShots.value && clip.value!.shots) || []);
export const shots = computed(() => (source.value ? listShots(source.value, shotEntries.value) : []));
const shotOf = (index: number) => shotAt(shots.value, index) ?? shots.value.at(-1);
const ownOptions = (of?: Shot) => source.value && entryOf(of, shotEntries.value, source.value);
/** The chosen shot, or else the one at the playhead. */
export const shot = computed(() => shotOf(chosenFrame.value ?? frame.value));
export const isFindingShot = computed(() => editsShot.value && shot.value!.unsearched.length > 0);
export const shotEntry = computed(() => ownOptions(shot.value));
export const playheadEntry = computed(() => ownOptions(shotOf(frame.value)));
function shotOptions(entry?: ShotOptions): Options {
  const video = { ...options.value, shots: null };
  if (!entry) return video;
  const { at, cut, ...own } = asDrawn(entry, clip.value!, video);
  const drawsFaces = resolved({ ...video, ...own }).faces === "anime";
  const object = drawableObjects([...(video.object ?? []), ...(own.object ?? [])], { ...video, ...own });
  return { ...video, ...own, object, ...(!drawsFaces && { character: null, keep_face: null }) };
}
/** The options that the controls show and change. */
export const editedOptions = computed(() => (editsShot.value ? shotOptions(shotEntry.value) : options.value));
/** The cuts that the entries add or remove. */
const cutEdits = computed(() => shotEntries.value.flatMap(({ at, cut }) => (cut === undefined ? [] : [{ at, cut }])));
/** The options of the stage. The range, the size and the cuts count, because they affect the sky and the light. */
export const stageOptions = computed<Options>(() => ({
  ...shotOptions(playheadEntry.value),
  shots: cutEdits.value.length ? cutEdits.value : null,
  format: null,
  hdr: null,
}));
/** The options of thumbnails and presets. */
export const previewOptions = computed<Options>(() => ({
  ...editedOptions.value,
  shots: null,
  format: null,
  hdr: null,
  start: null,
  duration: null,
  size: null,
  keep_face: null,
  character: null,
  object: null,
}));
/** Whether faces are recognized, as the user, the server's configuration or the style says. */
export const recognition = computed(() => resolved(options.value).face_recognition);
/** The value for requests with another style than the chosen one, which must not turn face recognition back on. */
export const inheritedRecognition = computed(() =>
  recognition.value === "off" ? "off" : options.value.face_recognition,
);
export const job = computed(() => (source.value ? jobOf(clip.value!) : undefined));

export async function connect(to: Backend): Promise<void> {
  backend = to;
  capabilities.value = await backend.connect(list => (jobs.value = list));
  const own = styleDefaults(options.value.style),
    unchanged = AMOUNTS.filter(name => renameKeys(stored?.dials ?? {})[name] === undefined);
  settings.value = { ...settings.value, ...Object.fromEntries(unchanged.map(name => [name, own[name]])) };
}

export const report = (error: unknown): void => void (failure.value = error as Failure);
export const supports = (option: keyof Options) => capabilities.value.options.includes(option);
export const sourceIdOf = (one: Clip) => one.source?.id ?? one.unavailableId;
export const isBusy = (one?: Job) => one?.state === "queued" || one?.state === "running";

/** The time from which on a frame is the first. Files may round times to milliseconds, so these are rounded down. */
export const timeOf = (index: number, { rate }: Source) => Math.floor((index / rate) * 1000 + 1e-6) / 1000;

export const trimKey = ({ start, duration }: Trim) => `${start ?? 0}+${duration ?? ""}`;

/** The first frame of a range, and the one after its last. */
export function rangeOf({ start, duration }: Trim, { rate, frames }: Source): [number, number] {
  const index = (time: number) => Math.min(frames, Math.max(0, frameFrom(time, rate)));
  const first = index(start ?? 0);
  return [first, duration ? index(Math.min(start ?? 0, first / rate) + duration) : frames];
}

/** The range from frame `first` up to, but without, frame `end`. */
export function trimTo(first: number, end: number, of: Source): Trim {
  const start = timeOf(first, of);
  return { start: start || null, duration: end < of.frames ? Number((timeOf(end, of) - start).toFixed(3)) : null };
}

export function optionsOf(one: Clip | undefined, shared = settings.value): Options {
  const { styles } = capabilities.value,
    isImage = one?.source?.isImage,
    format = isImage ? shared.picture : shared.format,
    isDefaultFormat = !one?.source?.transparent && (format === "mp4" || format === "png");
  const painted = one?.painted?.active || one?.painted?.keyframes?.transparent ? one.painted.images : null;
  const chosen = one?.painted?.active ? undefined : (styles.find(({ name }) => name === shared.style) ?? styles[0]);
  const style = chosen?.name ?? "painted";
  const wanted: Options = {
    ...shared,
    painted,
    propagation: (painted && one!.painted!.propagation) ?? null,
    mask: one?.mask ?? null,
    object: drawableObjects(one?.object, { ...shared, style }),
    start: one?.start ?? null,
    duration: one?.duration ?? null,
    inference_size: Number(shared.inference_size) || shared.inference_size,
    format: isDefaultFormat ? null : format,
    hdr: shared.hdr && one?.source?.hdr && !isImage ? "keep" : null,
    ...(isImage && { twos: null, quality: null }),
    ...facesOf(one, { ...shared, style }),
    ...Object.fromEntries(inertOptions(style).map(name => [name, null])),
  };
  wanted.shots = (!painted && one?.shots?.map(entry => asDrawn(entry, one, { ...wanted, style }))) || null;
  return { ...DEFAULTS, ...Object.fromEntries(capabilities.value.options.map(name => [name, wanted[name]])), style };
}

/** A clip's choices for faces, as far as these options can draw them. */
function facesOf(one: Clip | undefined, values: Options): Pick<Options, "character" | "keep_face"> {
  const { character = null, keep_face = null } = (resolved(values).faces === "anime" && one) || {};
  return { character: drawsCels(values) ? character : withoutPaints(character), keep_face };
}

const isCelObject = (value: string) => needsCels(parseObject(value).action);

/** The objects whose actions these options can draw. */
function drawableObjects(objects: string[] | null | undefined, values: Options): string[] | null {
  const drawable = objects?.filter(value => drawsCels(values) || !isCelObject(value));
  return drawable?.length ? drawable : null;
}

/** Whether the style of a clip, or that of one of its shots, can't draw the action of an object. */
export function omitsObjects(one: Clip, shared = settings.value): boolean {
  const video = optionsOf(one, shared);
  return [{} as ShotOptions, ...((video.shots && one.shots) ?? [])].some(
    entry => !drawsCels({ ...video, ...entry }) && [...(one.object ?? []), ...(entry.object ?? [])].some(isCelObject),
  );
}

/** An entry with the faces and objects that its shot can draw, including the objects that the rest of the video can't. */
function asDrawn(entry: ShotOptions, one: Clip, video: Options): ShotOptions {
  const own = withShotFaces(entry, one, video),
    omitted = one.object?.filter(value => !video.object?.includes(value)) ?? [];
  const { object, ...rest } = own,
    drawable = drawableObjects([...new Set([...omitted, ...(object ?? [])])], { ...video, ...entry });
  return drawable ? { ...own, object: drawable } : rest;
}

/** A shot may draw faces where the rest of its video doesn't, or be unable to paint the video's characters. */
function withShotFaces(entry: ShotOptions, one: Clip, video: Options): ShotOptions {
  const values = { ...video, ...entry },
    { character, keep_face } = facesOf(one, values);
  if (resolved(values).faces !== "anime") return entry;
  return {
    // They are added to those of the video, which only an empty list removes.
    ...(String(character) !== String(video.character) && {
      character: video.character && !drawsCels(values) ? [] : character,
    }),
    ...(keep_face && !video.keep_face && { keep_face }),
    ...entry,
  };
}

export const inertOptions = (style: string): (keyof Options)[] =>
  style === "painted"
    ? ["line_width", "auto_exposure"]
    : (capabilities.value.styles.find(({ name }) => name === style)?.inert ?? []);
export const styleDefaults = (name: string) => ({
  ...NEUTRAL,
  ...defined(capabilities.value.styles.find(style => style.name === name)?.defaults),
});
const defined = <Values extends object>(values?: Values) =>
  Object.fromEntries(Object.entries(values ?? {}).filter(([, value]) => value != null)) as {
    [Name in keyof Values]?: NonNullable<Values[Name]>;
  };

/** Options with the style's own values in place of null. */
export const resolved = (values: Options) => ({ ...styleDefaults(values.style), ...defined(values) });

/** Whether people are drawn as cels, whose skin and hair can be chosen. That needs a style with lines. */
export const drawsCels = (values: Options) =>
  resolved(values).layers === "on" && !inertOptions(values.style).includes("line_width");

export const sameOptions = (one: Partial<Options>, other: Partial<Options>, of: object = DEFAULTS) =>
  (Object.keys(of) as (keyof Options)[]).every(
    name => JSON.stringify(one[name] ?? null) === JSON.stringify(other[name] ?? null),
  );

/** The newest job that makes of a clip what the options ask for. */
export function jobOf(one: Clip): Job | undefined {
  const wanted = optionsOf(one),
    opened = one.opened && sameOptions(one.opened.options, wanted) && one.opened.job;
  return jobs.value.find(
    ({ id, source, options }) => source.id === one.source?.id && (id === opened || sameOptions(options, wanted)),
  );
}

/** Chooses the shot that contains a frame, or without one, all shots. */
export function chooseShot(index?: number): void {
  chosenFrames.value = { ...chosenFrames.value, [source.value!.id]: index };
}

export function updateClip(key: number | null, changes: Partial<Clip>): void {
  clips.value = clips.value.map(one => (one.key === key ? { ...one, ...changes } : one));
}

export const clipOf = (key: number) => clips.value.find(one => one.key === key);
export const tripOf = (key: number) => clipOf(key)?.trip ?? NEW_TRIP;

export function updateTrip(changes: Partial<RoundTrip>, { key } = clip.value!): void {
  updateClip(key, { trip: { ...tripOf(key), ...changes } });
}

/** Changes options: those of the current clip, and the shared ones. */
export function setOptions(changes: Partial<Settings>): void {
  const pick = (own: boolean) =>
    Object.fromEntries(
      Object.entries(changes).filter(([name]) => name in settings.value && name in CLIP_OPTIONS === own),
    );
  const painted = clip.value?.painted;
  batch(() => {
    updateClip(currentKey.value, {
      ...pick(true),
      ...(painted && changes.style && { painted: { ...painted, active: changes.style === "painted" } }),
    });
    settings.value = {
      ...settings.value,
      ...pick(false),
      ...(changes.style === "painted" && { style: settings.value.style }),
    };
    failure.value = null;
    lastChanged.value = Object.keys(changes).length === 1 ? Object.keys(changes)[0] : null;
  });
  const own = styleDefaults(options.value.style),
    unchanged = AMOUNTS.filter(name => settings.value[name] === own[name]); // the next visit may have other defaults
  const dials = { ...settings.value, ...Object.fromEntries(unchanged.map(name => [name, undefined])) };
  storeForTab("dials", { style: settings.value.style, dials });
}

/** What choosing a style changes. Its own values replace the user's, and those of the previous style go with that style. */
export function styleChanges(style: string): Partial<Options> {
  const own = styleDefaults(style),
    before = styleDefaults(editedOptions.value.style);
  const effects = (["sky", "glow", "faces", "twos"] as const).filter(name => own[name] !== NEUTRAL[name]);
  // What both styles have, as from the server's configuration, isn't their own.
  const isOwn = (name: keyof typeof NEUTRAL) => own[name] !== NEUTRAL[name] && own[name] !== before[name];
  const amounts = AMOUNTS.filter(name => isOwn(name) || editedOptions.value[name] === before[name]);
  return {
    style,
    ...(isOwn("only") && { only: null }),
    ...Object.fromEntries([...effects.map(name => [name, null]), ...amounts.map(name => [name, own[name]])]),
  };
}

/** The options of a style as it is meant to be. Face recognition stays as the user has set it. */
export function styleOptions(style: string): Partial<Options> {
  const { strength, consistency, inference_size } = styleDefaults(style);
  return { ...STYLE_OPTIONS, strength, consistency, inference_size, face_recognition: settings.value.face_recognition };
}
