// Errors in the user's language, and a button for each way to fix them.
import { make } from "./ask.js";
import { set } from "./dials.js";
import { language, t } from "./words.js";

/** The server's messages are English. The first pattern that matches names the translation of that kind of error. */
const KINDS = [
  [/'faces' models/, "error_models"],
  [/out of memory/, "error_memory"],
  [/disk space|no space|disk is full/i, "error_disk"],
  [/matches no frame|keyframe|painted/, "error_keyframe"],
  [/\bsky\b/, "error_sky"],
  [/\b(mask|matte)\b/, "error_mask"],
  [/not (a video|an image)|no video|can't be read|unsupported/, "error_format"],
  [/damaged|truncated|cut off|can't be decoded/, "error_damaged"],
  [/no longer exists|no such file|no upload/, "error_missing"],
];
/** The translation of an offer, by the setting that it changes. */
const OFFERS = { duration: "offer_duration", on_error: "offer_skip", paint: "offer_paint", faces: "offer_faces" };

/** An error as nodes: in other languages than English, its kind comes first and the server's own line follows. */
export function explained({ message, translated }) {
  if (language === "en" || translated) return [message];
  const kind = KINDS.find(([pattern]) => pattern.test(message.replace(/^.*?\.\w{2,4}\b:? /, ""))); // without the file's name
  return [`${t(kind?.[1] ?? "error_other")} `, make("small", { lang: "en" }, message)];
}

/** A note of the engine, without the names of command-line options. */
export const noted = (note) => (/no sky/.test(note) ? t("note_no_sky") : note.replace(/^--[\w-]+( \w+)?: /, ""));

/**
 * Show an error in `element`, or hide it.
 * @param does called with the settings that an offer wants; without it they go into the dials
 */
export function mended(element, error, does = set) {
  element.hidden = !error;
  if (!error) return element.replaceChildren();
  const buttons = (error.offers ?? []).map(({ label, settings }) => {
    const [name] = Object.keys(settings);
    const text = language === "en" ? label : t(OFFERS[name] ?? "offer_restart", { n: settings[name] });
    return make("button", { type: "button", class: "sv-plain", onclick: () => does(settings) }, text);
  });
  element.replaceChildren(make("span", {}, ...explained(error)), ...buttons);
  if (element.closest("aside")) element.scrollIntoView({ block: "nearest" });
}
