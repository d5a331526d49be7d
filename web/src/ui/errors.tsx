/** Errors in the user's language, with a button for each way to fix them. */
import type { ComponentChildren } from "preact";
import type { Failure, Job, Note, Offer, Options } from "./backend.ts";
import { Button } from "./controls.tsx";
import { type Key, language, t } from "./i18n.ts";
import { setOptions } from "./state.ts";

/** Messages of the back ends are English. The first pattern that matches names the translation of that kind of error. */
const KINDS: [RegExp, Key][] = [
  [/out of memory/, "error_memory"],
  [/disk space|no space|storage space|disk is full/i, "error_disk"],
  [/matches no frame|keyframe|painted/, "error_keyframe"],
  [/no face at that point/, "error_face"],
  [/nothing is selected/, "error_selection"],
  [/ needs \S+: .*install/, "error_install"],
  [/\bsky\b/, "error_sky"],
  [/\b(mask|matte)\b/, "error_mask"],
  [/not (a video|an image)|no video|can't (be )?read|unsupported/, "error_format"],
  [/damaged|truncated|cut off|can't be decoded/, "error_damaged"],
  [/can't be downloaded/, "error_download"],
  [/no longer exists|no such file|no upload/, "error_missing"],
];
/** The translation of a note by its code, from `scenivid/notes.py`. Those that don't concern the user are empty. */
const NOTES: Record<string, Key | ""> = {
  no_sky: "note_no_sky",
  no_person: "note_no_person",
  no_person_to_draw: "note_no_person",
  no_face: "note_no_face",
  no_face_models: "note_no_models",
  no_glow: "note_no_glow",
  no_cels: "note_no_cels",
  mask_uniform: "note_mask",
  mask_dark: "note_mask",
  green_screen: "note_green_screen",
  tone_mapped: "note_hdr",
  deinterlaced: "note_interlaced",
  transparency_lost: "note_transparency",
  decoder_loss: "",
  decoder_fallback: "",
  encoder_fallback: "",
  not_resumable: "",
  timestamps_rounded: "",
  timestamps_shifted: "",
  pixel_format: "",
};
/** The translation of an offer, by the option that it changes. */
const OFFERS: Record<string, Key> = {
  duration: "offer_duration",
  on_error: "offer_skip",
  inference_size: "offer_paint",
};

/** In other languages than English, the kind of error is translated. With `details`, the original message can be unfolded. */
export function Explanation({
  error: { message, translated },
  without = "",
  details,
}: {
  error: Failure;
  without?: string;
  details?: boolean;
}) {
  const text = message.startsWith(without) ? message.slice(without.length) : message;
  if (language.value === "en" || translated) return <span>{text}</span>;
  const kind = KINDS.find(([pattern]) => pattern.test(message.replace(/^.*?\.\w{2,4}\b:? /, ""))); // without the file's name
  return (
    <>
      <span>{t(kind?.[1] ?? "error_other")}</span>
      {details && (
        <details>
          <summary>{t("details")}</summary>
          <small lang="en">{text}</small>
        </details>
      )}
    </>
  );
}

type AlertProps = {
  error?: Failure | null;
  onOffer?(settings: Offer["settings"]): unknown;
  children?: ComponentChildren;
};

/** A job's error comes from the command line, whose options the web UI doesn't have. */
export const jobError = ({ error }: Job): Failure | undefined =>
  error && { ...error, message: withoutFlags(error.message) };

export function Alert({ error, onOffer = setOptions, children }: AlertProps) {
  if (!error) return null;
  const offers = error.offers?.map(({ label, settings }) => {
    const [name, n] = Object.entries(settings)[0] ?? [""];
    return (
      <Button onClick={() => onOffer(settings)}>
        {language.value === "en" ? label : t(OFFERS[name] ?? "offer_restart", { n })}
      </Button>
    );
  });
  return (
    <div class="alert" role="alert">
      <Explanation error={error} details />
      {offers}
      {children}
    </div>
  );
}

/** An option of the command line, or a command. */
const COMMAND_LINE = /(?<![\w.-])--[a-z]|[`(]scenivid [a-z]/;

/** Of a message's first part, the statement before the advice remains. A later part with advice is dropped. */
function withoutAdvice(part: string, index: number): string {
  if (index) return COMMAND_LINE.test(part) ? "" : part;
  let statement = "";
  for (const clause of part.split(/(?=[:,] )/)) {
    if (COMMAND_LINE.test(clause) && statement.includes(" ")) break; // a file's name alone would say nothing
    statement += clause;
  }
  return statement;
}

/** Removes the advice for the command line. An option that the statement itself needs is spelled as words. */
function withoutFlags(text: string): string {
  const plain = text
    .replace(/^--[\w-]+( \w+)?: /, "")
    .replace(/ \([^()]*\)/g, aside => (COMMAND_LINE.test(aside) ? "" : aside))
    .split(/(?=[;.] )/)
    .map(withoutAdvice)
    .join("")
    .replace(/(?<![\w.-])--([a-z][a-z-]*)/g, (_, name) => name.replaceAll("-", " "));
  return text.endsWith(".") && !plain.endsWith(".") ? `${plain}.` : plain;
}

/** A note of the engine about a result with these options; empty if it doesn't concern the user. */
export function noteText({ text: note, code }: Note, { faces, face_strength, glow }: Options): string {
  if ((!faces && !face_strength && code === "no_person_to_draw") || (!glow && code === "no_glow")) return ""; // the style asked for it, not the user
  const known = NOTES[code ?? ""],
    text = withoutFlags(note);
  return known !== undefined ? known && t(known) : text.charAt(0).toUpperCase() + text.slice(1);
}
