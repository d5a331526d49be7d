/** The faces and the cast of the clip in view, and the changes to what is chosen for them. */
import { batch, computed, signal } from "@preact/signals";
import type { Face, Failure } from "./backend.ts";
import {
  formatCharacters,
  movePoints,
  type Naming,
  parseCharacters,
  parseNamings,
  parsePoint,
  type Traits,
} from "./characters.ts";
import { shotAt } from "./cuts.ts";
import { withoutUndo } from "./history.ts";
import { frameFrom } from "./i18n.ts";
import { movePlayhead } from "./playback.ts";
import {
  backend,
  clip,
  clipOf,
  frame,
  options,
  report,
  setOptions,
  shots,
  source,
  stageOptions,
  styleDefaults,
  timeOf,
  updateClip,
} from "./state.ts";

/** Radii by which two searches of a frame may disagree about a face. */
const SAME_FACE = 0.5;

export const found = signal<{ at: number; faces: Face[]; namings: Naming[] } | null>(null);
/** Null while the frame is being searched. */
export const faces = computed(() =>
  source.value && found.value?.at === timeOf(frame.value, source.value) ? found.value.faces : null,
);
/** One face of each person in the source; null until they are known. */
export const cast = signal<Face[] | null>(null);
/** A face of the person whom the panel edits; null is everyone. */
export const selected = signal<Face | null>(null);
/** The point of the last face that was tapped without being known as one of the cast. */
export const unidentified = signal<string | null>(null);
const characters = computed(() => parseCharacters(clip.value?.character ?? null));
export const kept = computed(() => clip.value?.keep_face ?? []);
export const namings = computed(() => parseNamings(clip.value?.character ?? null));
/** The points for which a trait is chosen, or whose face is kept. */
export const chosenPoints = computed(() => [...kept.value, ...characters.value.map(({ point }) => point)]);
export const editedPoints = computed(() => [
  ...new Set([...chosenPoints.value, ...namings.value.map(({ point }) => point)]),
]);
/** The next click on the stage marks the head of the selected person. */
export const markingHead = signal(false);
computed(() => selected.value?.point).subscribe(() => (markingHead.value = false));
/** The namings with which the cast was listed. */
const castNamings = signal<Naming[]>([]);
/** Whether the faces or the cast were listed before the last naming, and so may still mean the wrong people. */
export const isOutdated = computed(() =>
  [found.value?.namings, cast.value && castNamings.value].some(
    listed => listed && JSON.stringify(listed) !== JSON.stringify(namings.value),
  ),
);

const frameOf = ({ at }: Face) => Math.round(at * (source.value?.rate ?? 0));
export const ownPoints = (face: Face) => [...face.chosen_by, ...(face.character ? [face.character] : []), face.point];

function isSameFace(one: Face, other: Face): boolean {
  const distance = Math.hypot((one.x - other.x) / one.radius_x, (one.y - other.y) / one.radius_y);
  return frameOf(one) === frameOf(other) && distance < SAME_FACE;
}

/** The same face, or else one that shares a point with it. Lookalikes in one frame may share their points. */
export function findPerson(among: Face[] | null, face: Face | null): Face | null {
  if (!face || !among) return null;
  const isOwn = (point: string) => ownPoints(face).includes(point);
  return (
    among.find(one => isSameFace(one, face)) ??
    among.find(one => isOwn(one.point)) ??
    among.find(one => ownPoints(one).some(isOwn)) ??
    null
  );
}

/** All points that are known to mean a face's person. */
const pointsOf = (face: Face | null) =>
  face
    ? [face, findPerson(cast.value, face), findPerson(faces.value, face)].flatMap(one => (one ? ownPoints(one) : []))
    : [""];
export const isAmong = (face: Face | null, points: string[]) => pointsOf(face).some(point => points.includes(point));
export const traitsOf = (face: Face | null): Traits =>
  Object.assign({}, ...characters.value.filter(({ point }) => isAmong(face, [point])).map(({ traits }) => traits));

/** A face keeps the point at which it was first chosen, so that it isn't tracked again. */
export function setTraits(changes: Traits): void {
  const points = pointsOf(selected.value),
    others = characters.value.filter(({ point }) => !points.includes(point));
  const face = selected.value,
    own = face?.named_by.length ? face.character : face?.point; // the choice stays with the person if the name is removed
  const point = points.find(one => chosenPoints.value.includes(one)) ?? own ?? "";
  setOptions({
    character: formatCharacters([...others, { point, traits: { ...traitsOf(face), ...changes } }], namings.value),
  });
}

/**
 * A point on a named face means the person whom it is named as. So that the face's former person keeps their choices,
 * their points in this shot move to a view in a shot without namings. Somebody who has no such view is that face alone.
 */
function leaveShot(values: string[] | null, person: Face, named: string): string[] | null {
  const shotOf = (point: string) => shotAt(shots.value, frameFrom(parsePoint(point).at, source.value!.rate));
  const taken = [named, ...namings.value.map(({ point }) => point)].map(shotOf),
    elsewhere = findPerson(cast.value, person)?.points?.find(point => !taken.includes(shotOf(point)));
  const isMoved = (point: string) => isAmong(person, [point]) && shotOf(point) === shotOf(named);
  return elsewhere ? movePoints(values, isMoved, elsewhere) : values;
}

/** Says who a face, or the head at a point, is in its shot. An empty `same` leaves that to the back end again. */
export function nameFace(head: Face | string, same: string): void {
  const face = typeof head === "string" ? undefined : head,
    point = face?.point ?? (head as string),
    { key, character: before, checking: earlier } = clip.value!;
  const isReplaced = (value: string) => face?.named_by.includes(value) || parseNamings([value])[0]?.point === point,
    others = before?.filter(value => !isReplaced(value)) ?? null,
    naming = `${point}:is=${same}`;
  const former = face ? [face] : (cast.value ?? []).filter(one => one.point !== same), // a head may have been anybody's
    moved = former.reduce((values, person) => leaveShot(values, person, point), others),
    character = [...(moved ?? []), ...(same ? [naming] : [])];
  setOptions({ character: character.length ? character : null });
  if (!same) return;

  /** A naming that the back end refuses would break every preview and job, so it is taken back. */
  function onError(error: Failure): boolean {
    const now = clipOf(key)?.character;
    if (error.status !== 422 || !now?.includes(naming)) return true;
    const rest = now === character ? before : now.filter(value => value !== naming);
    withoutUndo(() => updateClip(key, { character: rest?.length ? rest : null }));
    report(error);
    return false;
  }
  const check = backend.faces!(source.value!, parsePoint(point).at, stageOptions.value).then(() => true, onError),
    checking = Promise.all([earlier ?? true, check]).then(results => results.every(Boolean));
  updateClip(key, { checking });
  void checking.then(() => clipOf(key)?.checking === checking && updateClip(key, { checking: undefined }));
}

export const reset = () => setOptions({ character: null, keep_face: null });

/** The selected face of an earlier list of this frame is replaced, since it may now be somebody else. */
export function setFound(next: NonNullable<typeof found.value>): void {
  const face = selected.value;
  batch(() => {
    if (face && found.value?.faces.includes(face))
      selected.value = next.faces.find(one => isSameFace(one, face)) ?? face;
    found.value = next;
  });
}

/** A selected person of the earlier cast is replaced, since a naming may have given them another view. */
export function setCast(people: Face[] | null, asked: Naming[]): void {
  const best = selected.value?.points?.[0];
  batch(() => {
    if (best) selected.value = people?.find(one => one.points?.[0] === best) ?? selected.value;
    [cast.value, castNamings.value] = [people, asked];
  });
}

/** Unlike a character, this holds only within a shot, so `chosen_by` doesn't say it. */
const keepsFace = (point: string, face: Face) => point === face.point || face.kept_by.includes(point);
export const isKept = (face: Face | null) => face !== null && kept.value.some(point => keepsFace(point, face));

export function setKept(face: Face, keep: boolean): void {
  const next = keep ? [...kept.value, face.point] : kept.value.filter(point => !keepsFace(point, face));
  setOptions({ keep_face: next.length ? next : null });
}

/** The stage shows the person's best view, so that the edits can be seen. */
export function selectPerson(person: Face): void {
  batch(() => ((selected.value = person), movePlayhead(frameOf(person))));
}

export function selectFace(face: Face): void {
  selected.value = face;
  if (!findPerson(cast.value, face)) unidentified.value = face.point;
}

/** Who is who depends on it, so the cast is listed again. */
export function setRecognition(on: boolean): void {
  batch(() => {
    cast.value = found.value = selected.value = null;
    const whenOn = styleDefaults(options.value.style).face_recognition === "on" ? null : "on";
    setOptions({ face_recognition: on ? whenOn : "off" });
  });
}
