// What is chosen: the look, the part and the format; also after a reload. `adjust.js` shows it.
import { kept } from "./ask.js";
import { changed, now } from "./state.js";

/** Names are those of the API; null leaves it to the style. `picture` is the format of pictures. */
export const USUAL = { strength: 1, ink: null, consistency: 0.7, paint: "auto", sky: null, glow: null, faces: null, face_strength: null, only: null, hdr: false, start: null, duration: null, format: "mp4", picture: "png" };
const DIALS = ["strength", "ink", "consistency", "paint", "sky", "glow", "faces", "face_strength", "only"];
const NO_EFFECTS = { sky: "keep", glow: 0, faces: "keep" };
let styles = [];
export const LOOK = ["style", ...DIALS];
const picked = (values) => Object.fromEntries(DIALS.map((name) => [name, values[name] ?? USUAL[name]]));
const before = kept.get("dials");
let style = before?.style ?? "aozora";
export let dials = { ...USUAL, ...known(before?.dials) };

/** What an earlier page kept had a dial that said whether the ink was set. */
function known(values = {}) {
  const found = Object.fromEntries(Object.entries(values).filter(([name]) => name in USUAL));
  return values.own_ink === false ? { ...found, ink: null } : found;
}

/** Turn some dials. */
export function set(some) {
  const was = JSON.stringify([look(), rest(false), rest(true)]);
  const [look_was] = JSON.parse(was);
  dials = { ...dials, ...known(some) };
  keep();
  if (JSON.stringify(look()) !== JSON.stringify(look_was)) changed("dials");
  if (JSON.stringify([look(), rest(false), rest(true)]) !== was) changed("part");
}

/** A style as the API takes it; "painted" is that of the frames of a clip that were painted over. */
export const styled = (name, clip = now.clip) =>
  (name === "painted" ? { style: name, painted: clip.own.painted } : { style: name });

/** The look as the API takes it: each clip may have one that was painted for it. */
export function look(clip = now.clip) {
  const paint = /^\d+$/.test(dials.paint) ? Number(dials.paint) : dials.paint;
  return { ...styled(clip?.own?.taken ? "painted" : style, clip), ...picked(dials), paint, mask: clip?.mask ?? null };
}

/** Take the styles as /api/styles lists them. */
export function setStyles(listed) {
  styles = listed;
  changed("styles");
}

/** The sky, glow and faces that a style has of its own. */
export const styleEffects = (name = look().style) => styles.find((one) => one.name === name)?.effects ?? NO_EFFECTS;

/** A look with the style's own effects filled in. */
export function effects(wanted = look()) {
  const own = Object.entries(styleEffects(wanted.style)).map(([name, value]) => [name, wanted[name] ?? value]);
  return { ...wanted, ...Object.fromEntries(own) };
}

/** What choosing a style resets: the effects that it has of its own. */
export const resetBy = (name) => Object.fromEntries(Object.entries(styleEffects(name)).filter(([effect, value]) => value !== NO_EFFECTS[effect]).map(([effect]) => [effect, null]));

/** What a look is called in short. */
export const called = ({ style, strength }) => `${style} ${Math.round((strength ?? 1) * 100)} %`;

/** Which part, and in which format. */
export function rest(still, clip = now.clip) {
  if (still) return { format: dials.picture === "png" ? null : dials.picture };
  const { start, duration, format, hdr } = dials;
  return { start: start || null, duration: duration || null, format: format === "mp4" ? null : format, ...(hdr && clip?.source?.hdr && { hdr: "keep" }) };
}

export function chooseStyle(name) {
  if (name !== "painted") style = name;
  dials = { ...dials, ...resetBy(name) };
  if (now.clip?.own) now.clip.own.taken = name === "painted";
  keep();
  changed("dials");
}

/** Take a look, as of a kept one or of a job. */
export function choose(taken) {
  if (taken.style !== "painted") style = taken.style;
  if (now.clip?.own) now.clip.own.taken = false;
  dials = { ...dials, ...picked(taken) };
  keep();
  changed("dials");
}

export const choosePart = (start, duration) => set({ start: start ? exact(start) : null, duration: duration ? exact(duration) : null });
const exact = (seconds) => Math.round(seconds * 1e4) / 1e4;

export const sameLook = (one, other) => LOOK.every((name) => (one[name] ?? null) === (other[name] ?? null));

const keep = () => kept.set("dials", { style, dials });
