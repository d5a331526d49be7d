/** Choosing how faces are drawn: each face in the frame gets a button, and a panel takes the place of the options. */
import { batch, computed, signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Face, Source } from "./backend.ts";
import { formatCharacters, parseCharacters, type Traits } from "./characters.ts";
import { Button, Choice, Group, Icon } from "./controls.tsx";
import { t } from "./i18n.ts";
import { choosingFaces, stop, zoomed } from "./playback.ts";
import { backend, clip, drawsCels, frame, options, setOptions, source, timeOf } from "./state.ts";

const SWATCHES = {
  skin: ["#fbe0cf", "#f0c6a2", "#d9a273", "#b57a50", "#8d5a3c", "#5e3a28"],
  hair: ["#26222b", "#5c3a28", "#b5532c", "#e6c377", "#d5d5dc", "#e07aa0"],
  eyes: ["#33221c", "#7a4a26", "#c9902e", "#4c8c58", "#3f7cc9", "#8a5cc0"],
};
/** The values of the traits that aren't colours, with the keys of their labels. */
const NAMED = {
  design: (["soft", "sharp", "round", "simple"] as const).map(value => [value, `face_design_${value}`] as const),
  beard: (["none", "moustache", "goatee", "full"] as const).map(value => [value, `face_beard_${value}`] as const),
  glasses: (["none", "clear", "dark"] as const).map(value => [value, `face_glasses_${value}`] as const),
};

const found = signal<{ at: number; faces: Face[] } | null>(null);
/** Null while the frame is being searched. */
const faces = computed(() =>
  source.value && found.value?.at === timeOf(frame.value, source.value) ? found.value.faces : null,
);
/** The face that the panel edits; null is everyone. */
const selected = signal<Face | null>(null);
const characters = computed(() => parseCharacters(clip.value?.character ?? null));
const kept = computed(() => clip.value?.keep_face ?? []);
/** The points for which anything is chosen. */
export const editedPoints = computed(() => [
  ...new Set([...kept.value, ...characters.value.map(({ point }) => point)]),
]);

const pointsOf = (face: Face | null) => (face ? [...face.chosen_by, face.point] : [""]);
const isAmong = (face: Face | null, points: string[]) => pointsOf(face).some(point => points.includes(point));
const traitsOf = (face: Face | null): Traits =>
  Object.assign({}, ...characters.value.filter(({ point }) => isAmong(face, [point])).map(({ traits }) => traits));

/** A face keeps the point at which it was first chosen, so that it isn't tracked again. */
function setTraits(changes: Traits): void {
  const points = pointsOf(selected.value),
    others = characters.value.filter(({ point }) => !points.includes(point));
  setOptions({
    character: formatCharacters([...others, { point: points[0], traits: { ...traitsOf(selected.value), ...changes } }]),
  });
}

/** Unlike a character, this holds only within a shot, so `chosen_by` doesn't say it. */
const keepsFace = (point: string, face: Face) => point === face.point || face.kept_by.includes(point);

function setKept(isKept: boolean): void {
  const face = selected.value!,
    next = isKept ? [...kept.value, face.point] : kept.value.filter(point => !keepsFace(point, face));
  setOptions({ keep_face: next.length ? next : null });
}

export function chooseFaces(): void {
  stop();
  zoomed.value = false;
  choosingFaces.value = !choosingFaces.value;
}

export function FacePicker({ source: of }: { source: Source }) {
  const at = timeOf(frame.value, of);
  useLatest(
    async obsolete => {
      let list: Face[] = [];
      try {
        list = await backend.faces!(of, at, clip.value!);
      } finally {
        const same = list.find(face => isAmong(face, pointsOf(selected.value))) ?? null;
        if (!obsolete.aborted) batch(() => ([found.value, selected.value] = [{ at, faces: list }, same]));
      }
    },
    [at, editedPoints.value.length > 0],
  ); // a reset also removes a point that has made the search fail
  useLayoutEffect(
    () => () => void batch(() => ([choosingFaces.value, found.value, selected.value] = [false, null, null])),
    [],
  );
  return (
    <div class="faces">
      {faces.value?.map((face, index) => (
        <Button
          class="face"
          label={t("face_n", { n: index + 1 })}
          aria-pressed={face === selected.value}
          data-edited={isAmong(face, editedPoints.value)}
          style={`left:${100 * face.x}%;top:${100 * face.y}%;width:${200 * face.radius_x}%;height:${200 * face.radius_y}%`}
          onClick={() => (selected.value = face)}
        >
          <span class="badge">{index + 1}</span>
        </Button>
      ))}
    </div>
  );
}

function Named({ name }: { name: keyof typeof NAMED }) {
  const chosen = traitsOf(selected.value)[name];
  return (
    <Group label={t(`face_${name}`)}>
      <Unset name={name} />
      {NAMED[name].map(([value, label]) => (
        <Choice name={name} checked={value === chosen} onChange={() => setTraits({ [name]: value })}>
          {t(label)}
        </Choice>
      ))}
    </Group>
  );
}

export function FacePanel() {
  const face = selected.value,
    isKept = face !== null && kept.value.some(point => keepsFace(point, face));
  return (
    <section class="face-panel panel" aria-labelledby="faces-title">
      <div class="row title">
        <h2 id="faces-title">{t("faces")}</h2>
        <Button disabled={!editedPoints.value.length} onClick={() => setOptions({ character: null, keep_face: null })}>
          {t("faces_reset")}
        </Button>
        <Button id="faces-done" onClick={chooseFaces}>
          {t("done")}
        </Button>
      </div>
      <Group label={t("faces_for")}>
        {[null, ...(found.value?.faces ?? [])].map((one, n) => (
          <Choice name="face" checked={one === face} onChange={() => (selected.value = one)}>
            {one ? t("face_n", { n }) : t("faces_everyone")}
          </Choice>
        ))}
      </Group>
      <fieldset class="panel" disabled={isKept}>
        {drawsCels(options.value) && (
          <>
            <Colours name="skin" />
            <Colours name="hair" />
          </>
        )}
        <Colours name="eyes" />
        <Named name="design" />
        <Named name="beard" />
        <Named name="glasses" />
      </fieldset>
      <div class="row last">
        {face && (
          <Choice checked={isKept} onChange={setKept}>
            {t("face_keep")}
          </Choice>
        )}
        <p class="quiet" role="status">
          {t(
            !faces.value
              ? "faces_searching"
              : face
                ? "face_keep_about"
                : faces.value.length
                  ? "faces_about"
                  : "faces_none",
          )}
        </p>
      </div>
    </section>
  );
}

/** Leaves a trait to the choice for everyone, or else to the estimate. */
function Unset({ name }: { name: keyof Traits }) {
  const label = t(selected.value && traitsOf(null)[name] ? "face_inherited" : "face_auto");
  return (
    <Choice name={name} checked={!traitsOf(selected.value)[name]} onChange={() => setTraits({ [name]: undefined })}>
      {label}
    </Choice>
  );
}

function Colours({ name }: { name: keyof typeof SWATCHES }) {
  const value = traitsOf(selected.value)[name],
    isCustom = value && !SWATCHES[name].includes(value);
  return (
    <Group label={t(`face_${name}`)}>
      <Unset name={name} />
      {SWATCHES[name].map(colour => (
        <Choice
          class="tool swatch"
          name={name}
          title={colour}
          checked={colour === value}
          onChange={() => setTraits({ [name]: colour })}
        >
          <i style={`background:${colour}`} />
          <span class="hidden">{colour}</span>
        </Choice>
      ))}
      <label class={isCustom ? "tool swatch chosen" : "tool swatch"} title={t("face_custom")}>
        <input
          type="color"
          aria-label={t("face_custom")}
          value={value ?? SWATCHES[name][2]}
          onInput={event => setTraits({ [name]: event.currentTarget.value })}
        />
        {isCustom ? (
          <i style={`background:${value}`} />
        ) : (
          <i>
            <Icon name="add" />
          </i>
        )}
      </label>
    </Group>
  );
}
