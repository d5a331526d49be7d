/** The list on a result's card that says which objects and faces it has, and what was chosen for each. */
import type { ComponentChildren } from "preact";
import type { Job } from "./backend.ts";
import { OTHER, parseCharacters, parseNamings, parsePoint } from "./characters.ts";
import { isKey, t, timecode } from "./i18n.ts";
import { parseObject, portraitOf } from "./selections.ts";
import { source } from "./state.ts";
import { type Portrait, Thumbnail } from "./thumbnail.tsx";

/** The radius of a face's picture, as a fraction of the frame's height. A point doesn't say how large its face is. */
const FACE_RADIUS = 0.12;

type Row = { name: string; portrait?: Portrait; choices: ComponentChildren[] };

const Swatch = ({ colour }: { colour: string }) => (
  <i role="img" aria-label={colour} title={colour} style={{ backgroundColor: colour }} />
);

/** Those of the whole video and of all its shots. */
const valuesOf = ({ options }: Job, name: "object" | "character" | "keep_face") => [
  ...new Set([options, ...(options.shots ?? [])].flatMap(one => one[name] ?? [])),
];

function listObjects(job: Job): Row[] {
  return valuesOf(job, "object").map((value, index) => {
    const { selection, action, colour } = parseObject(value);
    return {
      name: t("object_n", { n: index + 1 }),
      portrait: portraitOf(selection),
      choices: [
        [t(`object_${action}`), colour && <Swatch colour={colour} />],
        ...(job.options.object?.includes(value) ? [] : [t("shot_this")]),
      ],
    };
  });
}

function describeTrait([name, value]: [string, string]): ComponentChildren {
  const label = `face_${name}`,
    named = `${label}_${value}`;
  return [isKey(label) ? t(label) : name, isKey(named) ? ` ${t(named)}` : <Swatch colour={value} />];
}

function listFaces(job: Job): Row[] {
  const character = valuesOf(job, "character"),
    describeName = (same: string) =>
      same === OTHER ? t("face_other") : t("face_same", { time: timecode(parsePoint(same).at || 0, 1) });
  const rows = [
    ...parseCharacters(character).map(({ point, traits }) => ({
      point,
      choices: Object.entries(traits).map(describeTrait),
    })),
    ...parseNamings(character).map(({ point, same }) => ({ point, choices: [describeName(same)] })),
    ...valuesOf(job, "keep_face").map(point => ({ point, choices: [t("face_keep")] })),
  ];
  const points = [...new Set(rows.map(({ point }) => point).filter(Boolean))];
  return rows.map(({ point, choices }) => ({
    name: point ? t("face_n", { n: points.indexOf(point) + 1 }) : t("faces_everyone"),
    portrait: point ? { ...parsePoint(point), radius_y: FACE_RADIUS } : undefined,
    choices,
  }));
}

/** Only the results of the clip in view get pictures, because each one has to be decoded. */
export function JobEdits({ job }: { job: Job }) {
  const rows = [...listObjects(job), ...listFaces(job)];
  function item({ name, portrait, choices }: Row) {
    const isPlaced = portrait !== undefined && portrait.at >= 0; // a script's entry may give no time in seconds
    return (
      <li>
        {isPlaced && job.source.id === source.value?.id && <Thumbnail face={portrait} />}
        <span>
          {isPlaced && !job.source.isImage ? `${name} (${timecode(portrait.at, 1)})` : name}
          {choices.map(choice => [" · ", choice])}
        </span>
      </li>
    );
  }
  return rows.length ? <ul class="edits quiet">{rows.map(item)}</ul> : null;
}
