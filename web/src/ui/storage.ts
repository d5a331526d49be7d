/** What this browser remembers. Private windows and full disks may refuse, which only costs the convenience. */
import { RENAMED_KEYS } from "./style-options.ts";

export function load<Value>(name: string): Value | null {
  try {
    const text = localStorage.getItem(`scenivid-${name}`);
    return text === "dark" || text === "light" ? (text as Value) : JSON.parse(text!); // earlier versions stored the theme unquoted
  } catch {
    return null;
  }
}

/** Gives stored options today's keys. */
export const renameKeys = <Values extends object>(values: Values) =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [RENAMED_KEYS[key] ?? key, value])) as Values;

/** Returns whether it was stored. */
export function store(name: string, value: unknown): boolean {
  try {
    localStorage.setItem(`scenivid-${name}`, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}
