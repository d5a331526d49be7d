/** Texts in the user's language, and the formats of times and sizes. */
import { signal } from "@preact/signals";
import type { Failure, Style } from "./backend.ts";
import de from "./locales/de.json";
import en from "./locales/en.json";
import es from "./locales/es.json";
import ja from "./locales/ja.json";
import zh from "./locales/zh.json";
import { load } from "./storage.ts";

export const LANGUAGES = { en: "English", de: "Deutsch", es: "Español", ja: "日本語", zh: "中文" };
type Language = keyof typeof LANGUAGES;
const preferred = [load("language"), ...navigator.languages].map(tag => String(tag).toLowerCase().split("-")[0]);
export const language = signal((preferred.find(tag => tag in LANGUAGES) ?? "en") as Language);

/** `t("of_done", { n: 1, all: 3 })` is the text of that key, with the values in place of {n} and {all}. */
export function translator<Texts extends Record<string, string>>(
  locales: { en: Texts } & Record<Language, NoInfer<Texts>>,
) {
  return (key: keyof Texts, values: Record<string, unknown> = {}): string =>
    locales[language.value][key].replace(/\{(\w+)\}/g, (_, name) => String(values[name] ?? ""));
}

export const t = translator({ en, de, es, ja, zh });
export type Key = keyof typeof en;
export const isKey = (text: string): text is Key => text in en;

/** Built-in styles have translations; others keep their own name and description. A file is named without its folder. */
export const styleName = (name: string) =>
  `name_${name}` in en ? t(`name_${name}` as Key) : name.replace(/.*[\\/]/, "");
export const styleAbout = ({ name, description }: Style) =>
  `about_${name}` in en ? t(`about_${name}` as Key) : description;

/** An error whose text is already in the user's language. */
export const localError = (text: string): Failure => Object.assign(new Error(text), { translated: true });

export const percent = (fraction: number) => `${Math.round(100 * fraction)} %`;
const padded = (value: number) => String(value).padStart(2, "0");

/** 1:05, or 2:01:05. */
export function clock(seconds: number): string {
  const whole = Math.round(seconds),
    minutes = Math.floor(whole / 60);
  return `${minutes < 60 ? minutes : `${Math.floor(minutes / 60)}:${padded(minutes % 60)}`}:${padded(whole % 60)}`;
}

/** The frame that begins within a millisecond of a time, or else halfway between two, as in machine/times.py. */
export function positionOf(seconds: number, rate: number): number {
  const nearest = Math.round(seconds * rate);
  return Math.abs(nearest / rate - seconds) < 0.0010005 ? nearest : Math.floor(seconds * rate) + 0.5;
}

/** The first frame that begins at a time or later. */
export function frameFrom(seconds: number, rate: number): number {
  return Math.ceil(positionOf(seconds, rate));
}

/** The time of a frame: 1:05.50. It is rounded down, so that it names this frame when it is typed in. */
export function timecode(frame: number, rate: number): string {
  const digits = rate < 90 ? 2 : 3,
    time = Math.floor((frame / rate) * 10 ** digits + 1e-6) / 10 ** digits;
  const [seconds, decimals] = time.toFixed(digits).split(".");
  return `${clock(Number(seconds))}.${decimals}`;
}

/** The seconds of a time (65.5 or 1:05.5), of 98f, or of a timecode (0:01:05:12); NaN for other text. */
export function parseTime(text: string, rate: number): number {
  if (/^\s*\d+f\s*$/.test(text)) return parseInt(text, 10) / rate;
  if (!/^\s*\d+((:\d+){3}|(:\d+){0,2}([.,]\d+)?)\s*$/.test(text)) return NaN;
  const parts = text.replace(",", ".").split(":").map(Number),
    frames = parts.length === 4 ? parts.pop()! : null;
  const seconds = parts.reduce((sum, value) => 60 * sum + value);
  if (frames === null) return seconds;
  const perSecond = Math.max(1, Math.round(rate));
  if (frames >= perSecond) return NaN;
  // At an NTSC rate, a timecode runs slow. Any other fraction is the average of a variable rate.
  const isNtsc = Math.abs(1.001 * rate - perSecond) < 0.002;
  return (seconds * perSecond + frames) / (isNtsc ? rate : perSecond);
}

export function fileSize(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(bytes || 1) / 3)),
    value = bytes / 1000 ** power;
  return `${value.toFixed(value >= 10 || !power ? 0 : 1)} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}
