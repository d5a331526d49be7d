/** Texts in the browser's language, and the formats of times and sizes. */
import type { Failure } from "./backend.ts";
import de from "./locales/de.json";
import en from "./locales/en.json";
import es from "./locales/es.json";
import ja from "./locales/ja.json";
import zh from "./locales/zh.json";

const LANGUAGES = ["en", "de", "es", "ja", "zh"] as const;
export const language = navigator.languages.flatMap(tag => LANGUAGES.filter(known => tag.toLowerCase().startsWith(known)))[0] ?? "en";

/** `t("of_done", { n: 1, all: 3 })` is the text of that key, with the values in place of {n} and {all}. */
export function translator<Texts extends Record<string, string>>(locales: { en: Texts } & Record<typeof language, NoInfer<Texts>>) {
  return (key: keyof Texts, values: Record<string, unknown> = {}): string =>
    locales[language][key].replace(/\{(\w+)\}/g, (_, name) => String(values[name] ?? ""));
}

export const t = translator({ en, de, es, ja, zh });
export type Key = keyof typeof en;

/** An error whose text is already in the user's language. */
export const localError = (text: string): Failure => Object.assign(new Error(text), { translated: true });

export const percent = (fraction: number) => `${Math.round(100 * fraction)} %`;
const padded = (value: number) => String(value).padStart(2, "0");

/** 1:05, or 2:01:05. */
export function clock(seconds: number): string {
  const whole = Math.round(seconds), minutes = Math.floor(whole / 60);
  return `${minutes < 60 ? minutes : `${Math.floor(minutes / 60)}:${padded(minutes % 60)}`}:${padded(whole % 60)}`;
}

/** A frame number as non-drop-frame timecode: 0:01:05:12. */
export function timecode(frame: number, rate: number): string {
  const base = Math.max(1, Math.round(rate)), seconds = Math.floor(frame / base);
  return [Math.floor(seconds / 3600), ...[Math.floor(seconds / 60) % 60, seconds % 60, frame % base].map(padded)].join(":");
}

/** The frame number of a timecode (1:05:12 or 0:01:05:12) or of seconds (65.5); NaN for other text. */
export function parseTimecode(text: string, rate: number): number {
  if (/^\s*\d+([.,]\d+)?\s*$/.test(text)) return Math.round(Number(text.replace(",", ".")) * rate);
  if (!/^\s*\d+(:\d+){1,3}\s*$/.test(text)) return NaN;
  const [frames, ...rest] = text.split(":").map(Number).reverse();
  return rest.reduce((sum, value, power) => sum + value * 60 ** power, 0) * Math.round(rate) + frames;
}

export function fileSize(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(bytes || 1) / 3)), value = bytes / 1000 ** power;
  return `${value.toFixed(value >= 10 || !power ? 0 : 1)} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}
