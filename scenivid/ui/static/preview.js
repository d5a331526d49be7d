// The still: the chosen frame before and after. A small one comes first; the last one stays until the next is there.
import { latest, make, part, pause, refusal } from "./ask.js";
import { label, shape, wiped } from "./compare.js";
import { called, look } from "./dials.js";
import { previewable } from "./effects.js";
import { mended, noted } from "./mend.js";
import { playMoving } from "./moving.js";
import { position, show, shown } from "./stage.js";
import { changed, moment, now, on, seeAt } from "./state.js";
import { t } from "./words.js";

const KEPT = 60;
const SETTLED_MS = 120; // without a new wish, before the large one is painted
const stills = new Map();
let still = null;
let due = false; // somebody wants to see a still, and not what else is on the stage

export function watchPreview() {
  on("coming", arrive);
  on(["dials", "against"], () => { // stay at the frame that a video was at
    if (now.clip && !due) now.at = now.clip.at = position();
  });
  on("models", () => shown() === still && draw());
  on(["clip", "at", "dials", "against"], () => {
    due = true;
    draw();
  });
  on("own", () => { // more of the film follows its painted frames than before
    for (const key of stills.keys()) if (key.includes('"painted":')) stills.delete(key);
    draw();
  });
  on("shown", () => shown() !== still && (due = false));
  on("zoom", () => shown() === still && draw());
}

export const rate = (clip = now.clip) => clip?.source?.rate_hz || 24;

/** The still of the clip that is seen, as a screen: its frames are those of the whole clip. */
class Still {
  constructor() {
    this.element = this.figure = wiped(make("img"), make("img"), [t("before"), t("after")]);
    [this.start, this.playing] = [0, false];
  }

  get rate() {
    return rate();
  }

  get frames() {
    const source = now.clip?.source;
    return !source || source.still ? 1 : (source.frames ?? Math.max(1, Math.round((source.duration ?? 0) * rate())));
  }

  get frame() {
    return Math.round(now.at * rate());
  }

  go(frame) {
    seeAt(moment(Math.min(Math.max(0, frame), this.frames - 1), rate()));
  }

  play() {
    playMoving();
  }
}

/** Until a file is here, the browser shows its own copy. */
function arrive() {
  const { clip } = now;
  if (!clip?.file || clip.source) return;
  if (shown()?.clip !== clip) {
    // Never revoked: a video that has left the page may still ask for it, and it holds no more than the file's handle.
    const address = clip.file.size ? URL.createObjectURL(clip.file) : "";
    const picture = !address ? "" : /^image/.test(clip.file.type) ? make("img", { src: address, alt: clip.title }) : Object.assign(make("video", { src: `${address}#t=0.1`, playsinline: true }), { muted: true });
    const figure = make("figure", { class: "sv-coming" }, picture);
    const text = make("div", { class: "sv-waiting", role: "status" });
    show({ element: make("div", {}, figure, text), figure, text, clip, frames: 1 });
  }
  shown().text.textContent = clip.error ? "" : clip.about.textContent;
  mended(part("#sv-wrong"), clip.error);
}

const draw = latest(async (stale) => {
  const { clip, at } = now;
  if (!clip?.source) return;
  if (shown() === still) changed("screen");
  const asked = { source: clip.source.name, at: clip.source.still ? 0 : at };
  const whole = part("#sv-whole").getAttribute("aria-pressed") === "true";
  const after = { ...asked, ...previewable(look()), ...(whole && { whole }) };
  const left = now.against ? { ...asked, ...previewable(now.against.look) } : { ...asked, before: true, style: "none" };
  if (whole) left.whole = true;
  try {
    if (!stills.has(JSON.stringify(after))) {
      if (!whole) await put(clip, { ...left, small: true }, { ...after, small: true });
      await pause(SETTLED_MS);
      if (stale()) return;
    }
    await put(clip, left, after);
    if (shown() === still) mended(part("#sv-wrong"), null);
  } catch (error) {
    mended(part("#sv-wrong"), error);
  }
});

async function put(clip, left, right) {
  const pictures = await Promise.all([right, left].map(picture));
  if (now.clip !== clip) return;
  still ??= new Still();
  const when = clip.source.still ? "" : ` ${now.at.toFixed(2)} s`;
  const names = [t("after"), now.against?.name ?? t("before")];
  still.figure.querySelectorAll("img").forEach((image, index) =>
    Object.assign(image, { src: pictures[index].src, alt: `${clip.title}${when}: ${names[index]}` }));
  shape(still.figure, pictures[0].naturalWidth, pictures[0].naturalHeight);
  label(still.figure, 0, names[1]);
  label(still.figure, 1, now.against ? called(right) : names[0]);
  if (due) show(still);
  if (shown() === still) part("#sv-notes").textContent = pictures[0].notes.map(noted).join(" ");
}

/** A decoded picture: it takes the place of the last one without a gap. */
export function picture(wanted) {
  const key = JSON.stringify(wanted);
  if (!stills.has(key)) {
    stills.set(key, fetched(wanted));
    stills.get(key).catch(() => stills.delete(key));
    if (stills.size > KEPT) stills.delete(stills.keys().next().value);
  }
  return stills.get(key);
}

async function fetched(wanted) {
  const answer = await fetch("/api/stills", { method: "POST", body: JSON.stringify(wanted) });
  if (!answer.ok) throw refusal(answer.status, await answer.json().catch(() => ({})), answer.statusText);
  const image = make("img", { src: URL.createObjectURL(await answer.blob()) });
  image.notes = JSON.parse(answer.headers.get("Scenivid-Notes") ?? "[]");
  await image.decode();
  return image;
}
