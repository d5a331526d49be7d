/** Remembers the clips across reloads, and shares their edits between the tabs of a browser. */
import { batch, effect } from "@preact/signals";
import type { Failure, Painting, ShotOptions, Trim } from "./backend.ts";
import { newClip, showClip, toPainting } from "./clips.ts";
import { withoutUndo } from "./history.ts";
import {
  backend,
  chosenFrames,
  type Clip,
  clip,
  clips,
  imagesOf,
  NEW_TRIP,
  type Propagated,
  type RoundTrip,
  sourceIdOf,
  updateClip,
} from "./state.ts";
import { load, loadForTab, store, storeForTab } from "./storage.ts";

/** A clip in `localStorage`, in the format of earlier versions. */
type StoredClip = {
  name: string;
  title?: string;
  ticked?: boolean;
  mask?: string | null;
  keep_face?: string[] | null;
  character?: string[] | null;
  object?: string[] | null;
  shots?: ShotOptions[] | null;
  part?: Partial<Trim>;
  own?: { painted: string[]; taken: boolean } & Omit<Propagated, "images" | "active">;
  trip?: RoundTrip;
};

/** The source that a tab shows, and its `chosenFrames`. */
type StoredView = { seen?: string; chosen: typeof chosenFrames.value };

/** This tab's clips as they last agreed with the storage. What differs from them is an edit that was made here. */
let synchronized: StoredClip[] = [];

const loadTray = () => load<StoredClip[]>("tray") ?? [];
const isSame = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);
const named = (list: StoredClip[], name: string) => list.find(one => one.name === name);

/** After any other error, such as one in the server's configuration, the file is still there. */
const hasExpired = (error: Failure) => error.status === 404;
const isKept = (id: string) =>
  backend.find!(id).then(
    () => true,
    error => !hasExpired(error),
  );

function editsOf(stored: StoredClip) {
  const {
      ticked = true,
      mask = null,
      keep_face = null,
      character = null,
      object = null,
      shots = null,
      part,
      own,
    } = stored,
    { painted: images = [], taken: active = false, ...rest } = own ?? {};
  const trip: RoundTrip = { ...NEW_TRIP, paintings: images.map(entry => toPainting(entry)), ...stored.trip };
  return {
    selected: ticked,
    mask,
    keep_face,
    character,
    object,
    shots,
    ...part,
    trip,
    painted: own && { ...rest, images, active },
  };
}

/** A stored clip's keyframes and sheets, without the images that have expired. */
async function restoreKeyframes({
  trip,
  painted,
}: ReturnType<typeof editsOf>): Promise<Pick<Clip, "trip" | "painted">> {
  const ids = imagesOf(trip),
    kept = await Promise.all(ids.map(isKept));
  const exists = (id = "") => kept[ids.indexOf(id)] ?? false;
  const keep = (list: Painting[]) =>
    list.filter(({ image }) => exists(image)).map(one => (exists(one.aligned) ? one : { ...one, aligned: undefined }));
  return {
    trip: {
      ...trip,
      paintings: keep(trip.paintings),
      incoming: trip.incoming.filter(exists),
      sheets: trip.sheets?.list.every(exists) ? trip.sheets : undefined,
    },
    painted: painted?.images.every(entry => exists(toPainting(entry).image)) ? painted : undefined,
  };
}

const toStored = ({ images, active, ...rest }: Propagated): StoredClip["own"] => ({
  ...rest,
  painted: images,
  taken: active,
});

/** A clip whose source has expired is dropped. One that can't be opened now keeps its edits, and shows the error. */
async function restoreClip(stored: StoredClip): Promise<Clip | undefined> {
  const { name, title = name } = stored,
    edits = { ...editsOf(stored), ...(await restoreKeyframes(editsOf(stored))) };
  return backend.find!(name).then(
    source => newClip(source.title, { source, ...edits }),
    error => (hasExpired(error) ? undefined : newClip(title, { error, unavailableId: name, ...edits })),
  );
}

function storeClip(one: Clip): StoredClip {
  const { title, selected, mask, keep_face, character, object, shots, start, duration, painted, trip } = one;
  return {
    name: sourceIdOf(one)!,
    title,
    ticked: selected,
    mask,
    keep_face,
    character,
    object,
    shots,
    part: { start, duration },
    own: painted && toStored(painted),
    trip,
  };
}

/** Combines the edits that were made here since `base` with those of other tabs, field by field. */
function merge(own: StoredClip, base: StoredClip, stored = own): StoredClip {
  const fields = Object.keys(own) as (keyof StoredClip)[];
  const merged = fields.map(field => [field, isSame(own[field], base[field]) ? stored[field] : own[field]]);
  return Object.fromEntries(merged);
}

/** Stores this tab's edits, and takes over those of other tabs. The clips that only they list stay stored. */
function synchronize(): void {
  const stored = loadTray();
  const listed = clips.value.filter(sourceIdOf).map(one => {
    const own = storeClip(one),
      base = named(synchronized, own.name) ?? storeClip(newClip(one.title, { source: one.source })),
      merged = merge(own, base, named(stored, own.name));
    if (isSame(merged, own)) return own;
    const edits = editsOf(merged);
    withoutUndo(() => updateClip(one.key, edits));
    return storeClip({ ...one, ...edits });
  });
  const kept = stored.flatMap(one => named(listed, one.name) ?? (named(synchronized, one.name) ? [] : one)),
    tray = [...kept, ...listed.filter(one => !kept.includes(one))];
  synchronized = listed;
  if (!isSame(tray, stored)) store("tray", tray);
}

/** Lists the clips of the last visit again, as far as the back end still has them, and keeps the list stored. */
export async function restoreClips(): Promise<void> {
  if (!backend.persistent) return;
  synchronized = loadTray();
  const found = await Promise.all(synchronized.map(restoreClip)),
    { seen, chosen = {} } = loadForTab<StoredView>("view") ?? {};
  clips.value = found.filter(one => one !== undefined);
  chosenFrames.value = Object.fromEntries(clips.value.map(one => [sourceIdOf(one), chosen[sourceIdOf(one)!]]));
  showClip(clips.value.find(one => sourceIdOf(one) === seen) ?? clips.value[0]);
  effect(synchronize);
  effect(() => storeForTab("view", { seen: clip.value && sourceIdOf(clip.value), chosen: chosenFrames.value }));
  // A tab waits until the user returns to it, or it would repeat the work on another tab's keyframes.
  const catchUp = ({ type }: Event) =>
    (type === "storage" ? document.hasFocus() : !document.hidden) && batch(synchronize);
  for (const type of ["focus", "pageshow", "storage", "visibilitychange"]) addEventListener(type, catchUp);
}
