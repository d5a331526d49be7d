// The clips that were brought: one is seen, those that are ticked are painted.
import { ask, kept, localError, make, part, size, timecode } from "./ask.js";
import { choosePart, dials, rest } from "./dials.js";
import { explained } from "./mend.js";
import { changed, moment, now, on } from "./state.js";
import { bring, drop } from "./upload.js";
import { t } from "./words.js";

const clips = [];
let coming = Promise.resolve();

/** The clips that the button takes. */
export const ticked = () => clips.filter((clip) => clip.tick.checked && !clip.error);

/** What the server calls them. */
export const names = () => [dials.sky, ...clips.flatMap((clip) => [clip.source?.name, clip.mask, ...(clip.own?.painted ?? [])])].filter(Boolean);

const known = (name) => ask(`/api/sources?source=${encodeURIComponent(name)}`);

export async function restoreTray() {
  const before = kept.get("tray") ?? [];
  const found = await Promise.all(before.map(({ name }) => known(name).catch(() => null)));
  for (const [index, source] of found.entries()) {
    if (!source) continue;
    const { part = {}, own = null, mask = null } = before[index];
    const whole = own && (await Promise.all(own.painted.map((name) => known(name).catch(() => null)))).every(Boolean);
    const clip = Object.assign(new Clip(source.title), { source, part, mask, own: whole ? own : null });
    clip.tick.checked = before[index].ticked ?? true;
    clips.push(clip);
  }
  see(clips.find((clip) => before.some((one) => one.seen && one.name === clip.source.name)) ?? clips[0] ?? null);
  show();
}

/** Files from this computer; they are ticked in place of those before. */
export function add(files) {
  const here = clips.filter((clip) => clip.file);
  const fresh = [...files].map((file) => here.find(({ file: { name, size, lastModified } }) =>
    name === file.name && size === file.size && lastModified === file.lastModified) ?? new Clip(file.name, file));
  for (const clip of clips) clip.tick.checked = false;
  for (const clip of fresh) {
    clip.tick.checked = true;
    if (clips.includes(clip)) continue;
    clips.push(clip);
    coming = coming.then(() => clip.come());
  }
  if (fresh.length) see(fresh[0]);
  show();
}

/** What the server has already: a file by its path, or what a film was painted from. */
export async function addKnown(name) {
  const source = await known(name);
  for (const clip of clips) clip.tick.checked = false;
  const clip = clips.find((one) => one.source?.name === source.name) ?? Object.assign(new Clip(source.title), { source });
  if (!clips.includes(clip)) clips.push(clip);
  clip.tick.checked = true;
  see(clip);
  show();
}

function see(clip) {
  if (now.clip) now.clip.part = partOf(now.clip);
  now.clip = clip;
  const rate = clip?.source?.rate_hz || 24;
  now.at = clip?.at ?? moment(Math.ceil((clip?.source?.poster ?? 0) * rate - 0.01), rate);
  choosePart(clip?.part.start, clip?.part.duration);
  changed("clip");
}

/** Which part of a clip is wanted: each has its own. */
export function partOf(clip) {
  const { start = null, duration = null } = clip === now.clip && clip.source && !clip.source.still ? rest(false) : clip.part;
  return { start, duration };
}

function show() {
  const list = part("#sv-clips");
  const home = part(clips.length > 1 ? "#sv-app" : "header"); // several files need a row of their own
  if (list.parentElement !== home) home.insertBefore(list, part(clips.length > 1 ? "#sv-stage" : "header nav"));
  const sorted = [...clips].sort((one, other) => Boolean(one.error) - Boolean(other.error));
  sorted.forEach((clip, index) => {
    if (list.children[index] !== clip.element) list.insertBefore(clip.element, list.children[index] ?? null);
    clip.show();
  });
  while (list.children.length > clips.length) list.lastChild.remove();
  list.toggleAttribute("data-many", clips.length > 1);
  part("#sv-add").hidden = !clips.length;
  remember();
  changed("tray");
}

function remember() {
  kept.set("tray", clips.filter((clip) => clip.source).map((clip) =>
    ({ name: clip.source.name, ticked: clip.tick.checked, seen: clip === now.clip, part: partOf(clip), own: clip.own, mask: clip.mask })));
}

class Clip {
  constructor(title, file = null) {
    Object.assign(this, { title, file, source: null, error: null, part: {}, own: null, mask: null, stop: new AbortController(), wanted: [] });
    this.tick = make("input", { type: "checkbox", checked: true, "aria-label": t("paint_this", { title }), onchange: show });
    this.about = make("span", { class: "sv-quiet" });
    this.name = make("button", { type: "button", class: "sv-clip-name", onclick: () => (see(this), show()) }, make("strong", {}, title), this.about);
    this.bar = make("progress", { max: 1, value: 0, "aria-label": t("upload_of", { title }) });
    this.element = make("li", {}, this.tick, this.name,
      make("button", { type: "button", class: "sv-plain", "aria-label": t("take_off", { title }), onclick: () => this.leave() }, "×"), this.bar);
  }

  /** Bring the file; then do what was asked for meanwhile. */
  async come() {
    if (this.stop.signal.aborted) return;
    try {
      if (!this.file.size) throw localError(t("file_empty"));
      this.source = await bring(this.file, (state) => this.show(state), this.stop.signal);
      for (const does of this.wanted.splice(0)) does();
    } catch (error) {
      if (this.stop.signal.aborted) return;
      this.error = error;
    }
    if (this === now.clip) see((this.error && ticked()[0]) || this);
    show();
  }

  leave() {
    this.stop.abort();
    if (this.file && !this.source) drop(this.file);
    const at = clips.indexOf(this);
    clips.splice(at, 1);
    if (this === now.clip) see(clips[Math.min(at, clips.length - 1)] ?? null);
    show();
    (part("#sv-clips button") ?? part("#sv-file")).focus();
  }

  show({ sent, lost } = {}) {
    const { source, file, error } = this;
    this.element.toggleAttribute("data-seen", this === now.clip);
    this.element.toggleAttribute("data-wrong", Boolean(error));
    this.name.setAttribute("aria-current", String(this === now.clip));
    this.bar.hidden = Boolean(source || error);
    if (error) Object.assign(this.tick, { checked: false, disabled: true });
    if (source) this.about.textContent = described(source, partOf(this));
    else if (error) this.about.replaceChildren(`${t("unusable")} `, ...explained({ ...error, message: error.message.replace(`${this.title}: `, "") }));
    else if (sent === undefined) this.about.textContent ||= size(file.size);
    else {
      this.bar.value = sent / file.size;
      this.about.textContent = lost ? t("connection_lost") : t("sent_of", { sent: size(sent), all: size(file.size) });
    }
    if (this === now.clip) changed("coming");
  }
}

function described({ width, height, still, duration, rate_hz: rate }, part) {
  if (still) return `${width} × ${height}`;
  const [from, to] = [part.start ?? 0, part.duration ? (part.start ?? 0) + part.duration : duration];
  const trimmed = part.start || part.duration;
  return `${width} × ${height} · ${trimmed ? t("from_to", { from: timecode(from, rate), to: timecode(to, rate) }) : `${duration?.toFixed(1)} s`}`;
}

on(["part", "dials", "own"], () => now.clip && remember());
on("part", () => now.clip?.source && now.clip.show());
