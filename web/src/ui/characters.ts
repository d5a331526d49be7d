/** The values of the option `character`: `[POINT:]KEY=VALUE,…`. */

export type Traits = Partial<Record<"skin" | "hair" | "eyes" | "lips" | "design" | "beard" | "glasses", string>>;
/** The choices for the face at a `Face.point`. Those for everyone have an empty point. */
export type Character = { point: string; traits: Traits };

export function parseCharacters(values: string[] | null): Character[] {
  return (values ?? []).map(value => {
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
export function formatCharacters(characters: Character[]): string[] | null {
  const values = characters.flatMap(({ point, traits }) => {
    const pairs = Object.entries(traits)
      .filter(([, value]) => value)
      .map(pair => pair.join("="))
      .join();
    return pairs ? [point ? `${point}:${pairs}` : pairs] : [];
  });
  return values.length ? values : null;
}

/** The choices that a style without cels accepts. */
export const withoutPaints = (values: string[] | null) =>
  formatCharacters(parseCharacters(values).map(({ point, traits: { skin, hair, ...traits } }) => ({ point, traits })));
