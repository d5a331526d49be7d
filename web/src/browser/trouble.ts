import type en from "./locales/en.json";

export type Key = keyof typeof en;

/** An error that the user can act on. The page translates its message, which is a key of `strings.ts`. */
export class Trouble extends Error {
  readonly values: Record<string, string | number>;

  constructor(key: Key, values: Record<string, string | number> = {}) {
    super(key);
    [this.name, this.values] = ["Trouble", values];
  }
}
