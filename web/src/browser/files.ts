/** What the page consists of; `build.mjs` fills it in. */
import type { Style } from "../ui/backend.ts";

declare const FILES: {
  /** Changes with every file. */
  version: string;
  /** What a first visit loads until it can paint, packed. */
  bytes: number;
  /** The page itself. */
  page: string[];
  styles: string[];
  /** The styles in those files. */
  offered: Style[];
};

export const files = FILES;
