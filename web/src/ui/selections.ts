/** The values of the option `object`: `POINTS@TIME:[part,|whole,]ACTION`, as in scenivid/objects/selection.py. */

export const ACTIONS = ["keep", "draw", "colour", "only"] as const;
export const EXTENTS = ["auto", "part", "whole"] as const;
/** Fractions of the frame that each side of a box must have. */
const SMALLEST_BOX = 0.005;
/** The radius of the picture around a click, as a fraction of the frame's height. */
const CLICK_RADIUS = 0.08;

/** In fractions of the frame. */
export type Point = { x: number; y: number };
/** A click, or a box by its top left corner. */
export type Mark = Point & ({ kind: "add" | "subtract" } | { kind: "box"; width: number; height: number });
export type Selection = { at: number; marks: Mark[]; extent: (typeof EXTENTS)[number] };
export type Thing = { selection: Selection; action: (typeof ACTIONS)[number]; colour?: string };

/** The box with two opposite corners, unless it is empty. */
export function boxBetween(one: Point, other: Point): Mark | null {
  const width = Math.abs(one.x - other.x),
    height = Math.abs(one.y - other.y);
  if (Math.min(width, height) < SMALLEST_BOX) return null;
  return { kind: "box", x: Math.min(one.x, other.x), y: Math.min(one.y, other.y), width, height };
}

export const centreOf = (mark: Mark): Point =>
  mark.kind === "box" ? { x: mark.x + mark.width / 2, y: mark.y + mark.height / 2 } : mark;

/** The part of its frame in which a selection was made. */
export function portraitOf({ at, marks }: Selection) {
  const mark = marks.find(({ kind }) => kind !== "subtract")!,
    { x, y } = centreOf(mark);
  return { at, x, y, radius_y: mark.kind === "box" ? mark.height / 3 : CLICK_RADIUS };
}

function parseMark(text: string): Mark {
  const [x, y, right, bottom] = text.match(/[\d.]+/g)!.map(number => Number(number) / 100);
  if (right !== undefined) return { kind: "box", x, y, width: right - x, height: bottom - y };
  return { kind: text.startsWith("-") ? "subtract" : "add", x, y };
}

export const formatPlace = (...fractions: number[]) =>
  fractions.map(one => `${Number((100 * one).toFixed(2))}%`).join();

function formatMark(mark: Mark): string {
  const corner = mark.kind === "box" ? [mark.x + mark.width, mark.y + mark.height] : [];
  return (mark.kind === "subtract" ? "-" : "+") + formatPlace(mark.x, mark.y, ...corner);
}

/** Reads a value that the back end has accepted. Unless its time is in seconds, it needs `readTime`. */
export function parseObject(value: string, readTime: (text?: string) => number = Number): Thing {
  const colon = value.lastIndexOf(":"),
    [places, time] = value.slice(0, colon).split("@"),
    choices = value
      .slice(colon + 1)
      .toLowerCase()
      .replaceAll(" ", "");
  const extent = EXTENTS.find(word => choices.split(",").includes(word)) ?? "auto",
    [action, colour] = choices.replace(`${extent},`, "").replace(`,${extent}`, "").split("=");
  return {
    selection: { at: readTime(time), marks: places.match(/[+-]?[^+-]*%/g)!.map(parseMark), extent },
    action: colour ? "colour" : (action as Thing["action"]),
    colour,
  };
}

export function formatObject({ selection: { at, marks, extent }, action, colour }: Thing): string {
  // A value can't begin with a point that subtracts.
  const ordered = marks.toSorted((one, other) => Number(one.kind === "subtract") - Number(other.kind === "subtract"));
  const choices = [...(extent === "auto" ? [] : [extent]), colour ? `${action}=${colour}` : action];
  return `${ordered.map(formatMark).join("").slice(1)}@${at}:${choices.join()}`;
}

export const needsCels = (action: Thing["action"]) => action === "draw" || action === "colour";

/** A value that is the same for all actions, and so stands for a selection. */
export const formatSelection = (selection: Selection) => formatObject({ selection, action: "keep" });
