/** Choosing how faces are drawn: each face in the frame gets a button, and a panel with the cast takes the place of the options. */
import { batch, useSignal } from "@preact/signals";
import { useId, useLayoutEffect } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Face, Source } from "./backend.ts";
import { formatCharacters, OTHER, parseNamings, type Traits, withoutPaints } from "./characters.ts";
import { Button, Choice, Group, Icon, Swatches } from "./controls.tsx";
import {
  cast,
  chosenPoints,
  editedPoints,
  faces,
  findPerson,
  found,
  isAmong,
  isKept,
  isOutdated,
  kept,
  markingHead,
  nameFace,
  namings,
  ownPoints,
  reset,
  selected,
  selectFace,
  selectPerson,
  setCast,
  setFound,
  setKept,
  setRecognition,
  setTraits,
  traitsOf,
  unidentified,
} from "./face-edits.ts";
import { type Key, t } from "./i18n.ts";
import { picking } from "./playback.ts";
import { PointLayer } from "./point-layer.tsx";
import { formatPlace } from "./selections.ts";
import {
  backend,
  drawsCels,
  frame,
  options,
  previewOptions,
  recognition,
  revision,
  source,
  stageOptions,
  timeOf,
} from "./state.ts";
import { inBackground, Thumbnail } from "./thumbnail.tsx";

const SWATCHES = {
  skin: ["#fbe0cf", "#f0c6a2", "#d9a273", "#b57a50", "#8d5a3c", "#5e3a28"],
  hair: ["#26222b", "#5c3a28", "#b5532c", "#e6c377", "#d5d5dc", "#e07aa0"],
  eyes: ["#33221c", "#7a4a26", "#c9902e", "#4c8c58", "#3f7cc9", "#8a5cc0"],
  lips: ["#e8909c", "#d9604c", "#c0283c", "#7a2848"],
  frames: ["#1e1c22", "#5c3a28", "#c9a45c", "#c8ccd4", "#c0283c", "#3f7cc9"],
};
/** The values of the traits that aren't colours, with the keys of their labels. */
const NAMED = {
  design: (["soft", "sharp", "round", "simple"] as const).map(value => [value, `face_design_${value}`] as const),
  beard: (["none", "moustache", "goatee", "full"] as const).map(value => [value, `face_beard_${value}`] as const),
  glasses: (["none", "clear", "dark"] as const).map(value => [value, `face_glasses_${value}`] as const),
};

/** For a head that is turned away, and so has no face to tap. */
function HeadPicker({ person, at }: { person: Face; at: number }) {
  const cursor = useSignal({ x: 0.5, y: 0.5 });
  function mark() {
    const point = `${formatPlace(cursor.value.x, cursor.value.y)}@${at}`;
    markingHead.value = false;
    document.getElementById("faces-done")!.focus(); // the layer can't keep it
    nameFace(point, person.point);
  }
  return <PointLayer takesFocus cursor={cursor} hint={t("head_keys")} aria-label={t("head_about")} onPress={mark} />;
}

export function FacePicker({ source: of }: { source: Source }) {
  const at = timeOf(frame.value, of);
  useLatest(
    async obsolete => {
      const asked = namings.value;
      let list: Face[] = [];
      try {
        list = await backend.faces!(of, at, stageOptions.value);
      } finally {
        if (!obsolete.aborted) setFound({ at, faces: list, namings: asked });
      }
    },
    [at, editedPoints.value.length > 0, namings.value, recognition.value],
  ); // a reset also removes a point that has made the search fail
  useLatest(
    async obsolete => {
      const asked = namings.value;
      let people: Face[] | null = null;
      while (!people && !obsolete.aborted)
        await inBackground(obsolete, async () => {
          people = cast.value ?? []; // stays if the request fails, which the search of the frame reports
          people = await backend.cast!(of, stageOptions.value, unidentified.value);
        });
      if (!obsolete.aborted) setCast(people, asked);
    },
    [[...editedPoints.value].sort(), kept.value, namings.value, unidentified.value, recognition.value, revision.value],
  );
  useLayoutEffect(
    () => () =>
      batch(() => {
        if (picking.value === "faces") picking.value = null;
        cast.value = found.value = selected.value = unidentified.value = null;
      }),
    [],
  );
  const person = findPerson(cast.value, selected.value);
  if (markingHead.value && person) return <HeadPicker person={person} at={at} />;
  return (
    <div class="picker faces">
      {faces.value?.map((face, index) => (
        <Button
          class="face"
          label={t("face_n", { n: index + 1 })}
          aria-pressed={face === findPerson(faces.value, selected.value)}
          data-edited={isAmong(face, editedPoints.value)}
          style={`left:${100 * face.x}%;top:${100 * face.y}%;width:${200 * face.radius_x}%;height:${200 * face.radius_y}%`}
          onClick={() => selectFace(face)}
        />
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

/** A person as filmed and as drawn. Only the choices that concern them are sent, so other edits render nothing. */
function Portraits({ person }: { person: Face }) {
  const point = person.point;
  const character = formatCharacters(
    [
      { point: "", traits: traitsOf(null) },
      { point, traits: traitsOf(person) },
    ],
    parseNamings(person.named_by),
  );
  const drawn = {
    ...previewOptions.value,
    character: drawsCels(options.value) ? character : withoutPaints(character),
    keep_face: isKept(person) ? [point] : null,
  };
  return (
    <span class="portraits">
      <Thumbnail face={person} />
      <Thumbnail face={person} options={drawn} />
    </span>
  );
}

function Cast() {
  const current = findPerson(cast.value, selected.value);
  useLayoutEffect(
    () => document.querySelector(".cast :has(:checked)")?.scrollIntoView({ block: "nearest", inline: "nearest" }),
    [current?.point],
  );
  return (
    <Group
      label={t("faces_cast")}
      class="cast"
      status={
        <span class="quiet" role="status">
          {cast.value ? "" : t("faces_surveying")}
        </span>
      }
    >
      <Choice class="tile" name="person" checked={!selected.value} onChange={() => (selected.value = null)}>
        <span class="thumbnail empty">
          <Icon name="people" />
        </span>
        <span>{t("faces_everyone")}</span>
      </Choice>
      {cast.value?.map((person, index) => (
        <Choice
          key={person.point}
          class="tile"
          name="person"
          checked={person === current}
          onChange={() => selectPerson(person)}
        >
          <Portraits person={person} />
          <span>
            {t("person_n", { n: index + 1 })}
            {isAmong(person, editedPoints.value) && <i class="edited" role="img" aria-label={t("person_edited")} />}
          </span>
        </Choice>
      ))}
    </Group>
  );
}

/** Who the selected face is in this shot. Without a face in this frame, the selected person's head can be marked. */
function Identity({ face }: { face: Face | null }) {
  const id = useId(),
    people = cast.value ?? [],
    person = findPerson(people, selected.value);
  if (!face)
    return (
      person &&
      faces.value && (
        <div class="row last">
          <Button aria-pressed={markingHead.value} onClick={() => (markingHead.value = !markingHead.value)}>
            {t("head_mark", { n: people.indexOf(person) + 1 })}
          </Button>
        </div>
      )
    );
  const naming = namings.value.findLast(({ point, value }) => point === face.point || face.named_by.includes(value)),
    same = naming?.same ?? "",
    named = people.find(one => one.point === same) ?? people.find(one => ownPoints(one).includes(same));
  // Somebody else joins the cast, but can't be named after themselves.
  const isItself = (one: Face) => same === OTHER && one.named_by.some(value => face.named_by.includes(value));
  return (
    <div class="row last">
      <label for={id}>{t("face_identity")}</label>
      <select
        id={id}
        value={named?.point ?? same}
        disabled={!person && isAmong(face, chosenPoints.value)} // until the cast says whose choices these are
        onChange={event => nameFace(face, event.currentTarget.value)}
      >
        <option value="">{t("face_auto")}</option>
        {people.map(
          (one, index) => !isItself(one) && <option value={one.point}>{t("person_n", { n: index + 1 })}</option>,
        )}
        <option value={OTHER}>{t("face_other")}</option>
      </select>
    </div>
  );
}

function hintKey(face: Face | null): Key {
  if (!faces.value || isOutdated.value) return "faces_searching";
  if (markingHead.value) return "head_about";
  if (face) return "face_keep_about";
  return faces.value.length ? "faces_about" : "faces_none";
}

export function FacePanel() {
  const face = findPerson(faces.value, selected.value);
  return (
    <section class="picker-panel panel" aria-labelledby="faces-title">
      <div class="row title">
        <h2 id="faces-title">{t("faces")}</h2>
        <Button disabled={!editedPoints.value.length} onClick={reset}>
          {t("faces_reset")}
        </Button>
        <Button id="faces-done" onClick={() => (picking.value = null)}>
          {t("done")}
        </Button>
      </div>
      <Cast />
      {!source.value?.isImage && <Identity face={face} />}
      <fieldset class="panel" disabled={isKept(face) || isOutdated.value}>
        {drawsCels(options.value) && (
          <>
            <Colours name="skin" />
            <Colours name="hair" />
          </>
        )}
        <Colours name="eyes" />
        <Colours name="lips" />
        <Named name="design" />
        <Named name="beard" />
        <Named name="glasses" />
        <Colours name="frames" />
      </fieldset>
      <div class="row last">
        {face && (
          <Choice checked={isKept(face)} onChange={keep => setKept(face, keep)}>
            {t("face_keep")}
          </Choice>
        )}
        <p class="quiet" role="status">
          {t(hintKey(face))}
        </p>
      </div>
      {!source.value?.isImage && (
        <div class="row last">
          <Choice checked={recognition.value === "on"} onChange={setRecognition}>
            {t("face_recognition")}
          </Choice>
          <p class="quiet">{t("face_recognition_about")}</p>
        </div>
      )}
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
  const value = traitsOf(selected.value)[name];
  return (
    <Group label={t(`face_${name}`)}>
      <Unset name={name} />
      {name === "lips" && (
        <Choice name={name} checked={value === "none"} onChange={() => setTraits({ lips: "none" })}>
          {t("face_lips_none")}
        </Choice>
      )}
      <Swatches
        name={name}
        colours={SWATCHES[name]}
        value={value === "none" ? undefined : value}
        onChange={colour => setTraits({ [name]: colour })}
      />
    </Group>
  );
}
