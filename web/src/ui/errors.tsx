/** Errors in the user's language, with a button for each way to fix them. */
import type { ComponentChildren } from "preact";
import type { Failure, Offer } from "./backend.ts";
import { Button } from "./controls.tsx";
import { type Key, language, t } from "./i18n.ts";
import { setOptions } from "./state.ts";

/** Messages of the back ends are English. The first pattern that matches names the translation of that kind of error. */
const KINDS: [RegExp, Key][] = [
  [/out of memory/, "error_memory"],
  [/disk space|no space|storage space|disk is full/i, "error_disk"],
  [/matches no frame|keyframe|painted/, "error_keyframe"],
  [/\bsky\b/, "error_sky"],
  [/\b(mask|matte)\b/, "error_mask"],
  [/not (a video|an image)|no video|can't (be )?read|unsupported/, "error_format"],
  [/damaged|truncated|cut off|can't be decoded/, "error_damaged"],
  [/no longer exists|no such file|no upload/, "error_missing"],
];
/** The translation of an offer, by the option that it changes. */
const OFFERS: Record<string, Key> = { duration: "offer_duration", on_error: "offer_skip", paint: "offer_paint" };

/** In other languages than English, the kind of error comes first and the original message follows. */
export function Explanation({ error: { message, translated }, without = "" }: { error: Failure; without?: string }) {
  const text = message.startsWith(without) ? message.slice(without.length) : message;
  if (language === "en" || translated) return <span>{text}</span>;
  const kind = KINDS.find(([pattern]) => pattern.test(message.replace(/^.*?\.\w{2,4}\b:? /, ""))); // without the file's name
  return <span>{t(kind?.[1] ?? "error_other")} <small lang="en">{text}</small></span>;
}

type AlertProps = { error?: Failure | null; onOffer?(settings: Offer["settings"]): unknown; children?: ComponentChildren };

export function Alert({ error, onOffer = setOptions, children }: AlertProps) {
  if (!error) return null;
  const offers = error.offers?.map(({ label, settings }) => {
    const [name, n] = Object.entries(settings)[0] ?? [""];
    return <Button onClick={() => onOffer(settings)}>{language === "en" ? label : t(OFFERS[name] ?? "offer_restart", { n })}</Button>;
  });
  return <div class="alert" role="alert"><Explanation error={error} />{offers}{children}</div>;
}

/** A note of the engine, without the names of command-line options. */
export const noteText = (note: string) => (/no sky/.test(note) ? t("note_no_sky") : note.replace(/^--[\w-]+( \w+)?: /, ""));
