/** The values of the option `character`: `[POINT:]KEY=VALUE,…`, and those that say who a face is: `POINT:is=POINT` or `POINT:is=other`. */

export type Traits = Partial<
  Record<"skin" | "hair" | "eyes" | "lips" | "design" | "beard" | "glasses" | "frames", string>
>;
/** The choices for the face at a `Face.point`. Those for everyone have an empty point. */
export type Character = { point: string; traits: Traits };

/** The face at `point` is the person at `same`, which may be `OTHER`. */
export type Naming = { value: string; point: string; same: string };
export const OTHER = "other";

/** The place of `X%,Y%@SECONDS` in fractions of the frame, and its time. */
export function parsePoint(point: string): { x: number; y: number; at: number } {
  const [place, time] = point.split("@"),
    [x, y] = place.split(",").map(text => parseFloat(text) / 100);
  return { x, y, at: Number(time) };
}

export const parseNamings = (values: string[] | null): Naming[] =>
  (values ?? []).flatMap(value => {
    const [point, same] = value.toLowerCase().split(/[:,]\s*is\s*=\s*/);
    return same ? [{ value, point, same }] : [];
  });

export function parseCharacters(values: string[] | null): Character[] {
  const choices = (values ?? []).filter(value => !parseNamings([value]).length);
  return choices.map(value => {
    const colon = value.lastIndexOf(":"),
      pairs = value
        .slice(colon + 1)
        .toLowerCase()
        .split(",");
    return {
      point: value.slice(0, Math.max(colon, 0)),
      traits: Object.fromEntries(pairs.map(pair => pair.split("=").map(part => part.trim()))),
    };
  });
}

/** Characters without any choice are left out. */
export function formatCharacters(characters: Character[], namings: Naming[] = []): string[] | null {
  const values = characters.flatMap(({ point, traits }) => {
    const pairs = Object.entries(traits)
      .filter(([, value]) => value)
      .map(pair => pair.join("="))
      .join();
    return pairs ? [point ? `${point}:${pairs}` : pairs] : [];
  });
  values.push(...namings.map(({ value }) => value));
  return values.length ? values : null;
}

/** The values with another point in place of those that `isMoved` accepts. The faces that are named stay. */
export const movePoints = (values: string[] | null, isMoved: (point: string) => boolean, to: string) =>
  formatCharacters(
    parseCharacters(values).map(one => (isMoved(one.point) ? { ...one, point: to } : one)),
    parseNamings(values).map(one => (isMoved(one.same) ? { ...one, value: `${one.point}:is=${to}` } : one)),
  );

/** The choices that a style without cels accepts. */
export const withoutPaints = (values: string[] | null) =>
  formatCharacters(
    parseCharacters(values).map(({ point, traits: { skin, hair, ...traits } }) => ({ point, traits })),
    parseNamings(values),
  );
