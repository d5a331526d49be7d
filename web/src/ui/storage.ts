/** What this browser remembers. Private windows and full disks may refuse, which only costs the convenience. */
import { RENAMED_KEYS } from "./style-options.ts";

type Area = "localStorage" | "sessionStorage";

export function load<Value>(name: string, area: Area = "localStorage"): Value | null {
  try {
    const text = window[area].getItem(`scenivid-${name}`);
    return text === "dark" || text === "light" ? (text as Value) : JSON.parse(text!); // earlier versions stored the theme unquoted
  } catch {
    return null;
  }
}

/** Gives stored options today's keys. */
export const renameKeys = <Values extends object>(values: Values) =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [RENAMED_KEYS[key] ?? key, value])) as Values;

/** Returns whether it was stored. */
export function store(name: string, value: unknown, area: Area = "localStorage"): boolean {
  try {
    window[area].setItem(`scenivid-${name}`, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}

/** What each tab has for itself. A new tab begins with the value that any tab stored last. */
export const loadForTab = <Value>(name: string) => load<Value>(name, "sessionStorage") ?? load<Value>(name);

export function storeForTab(name: string, value: unknown): void {
  store(name, value, "sessionStorage");
  store(name, value);
}
