// "Paint a frame yourself": a frame goes out, comes back painted, and the rest of the clip follows it.
import { clock, finished, make, part, post } from "./ask.js";
import { mended } from "./mend.js";
import { open } from "./adjust.js";
import { chooseStyle, look } from "./dials.js";
import { playMoving } from "./moving.js";
import { picture } from "./preview.js";
import { position } from "./stage.js";
import { changed, now, on } from "./state.js";
import { bring } from "./upload.js";
import { t } from "./words.js";

const PICTURE = /\.(png|jpe?g|webp|tiff?|bmp)$/i;
let current = null; // what is being followed: {clip, stop}

const moves = (clip) => Boolean(clip?.source && !clip.source.still);

/** Are these painted frames, as the page stands now? */
export const isForOwn = (files) => !part("#sv-own").hidden && moves(now.clip) && files.every((file) => PICTURE.test(file.name));

export const openOwn = () => open("#sv-own");

export function watchOwn() {
  part("#sv-own-close").addEventListener("click", () => open("#sv-own", false));
  const input = part("#sv-own-file");
  input.addEventListener("change", () => {
    addPainted([...input.files]);
    input.value = "";
  });
  on(["clip", "at", "own"], draw);
  on(["clip", "at", "screen"], () => {
    if (moves(now.clip)) part("#sv-own-frame").href = `/api/frames?source=${encodeURIComponent(now.clip.source.name)}&at=${position()}`;
  });
  draw();
}

async function draw() {
  const { clip } = now;
  part("#sv-own-open").hidden = !moves(clip);
  if (!moves(clip)) return;
  part("#sv-own-more").hidden = !clip.own?.learnt;
  if (current?.clip !== clip) part("#sv-own-now").replaceChildren();
  const pictures = await Promise.all((clip.own?.painted ?? []).map((name) =>
    picture({ source: name, before: true, style: "none", thumbnail: true }).then(({ src }) => src, () => "")));
  if (clip !== now.clip) return;
  part("#sv-own-list").replaceChildren(...pictures.map((src, index) => make("li", {}, make("img", { src, alt: t("own_frame_n", { n: index + 1 }) }),
    make("button", { type: "button", class: "sv-plain", "aria-label": t("own_leave", { n: index + 1 }), onclick: () => leave(clip, index) }, "×"))));
}

/** Painted frames come back; then the clip follows them anew. */
export async function addPainted(files) {
  const { clip } = now;
  const wrong = part("#sv-own-way .sv-alert");
  mended(wrong, null);
  if (!moves(clip) || !files.length) return;
  const [stop, names] = [new AbortController(), []];
  try {
    for (const file of files) {
      say(t("upload_of", { title: file.name }));
      names.push((await bring(file, () => {}, stop.signal, { painting: true })).name);
    }
  } catch (error) {
    say();
    return mended(wrong, error);
  }
  const before = clip.own?.painted ?? [];
  await follow(clip, { painted: [...new Set([...before, ...names])], learnt: false, taken: false });
}

function leave(clip, index) {
  const painted = clip.own.painted.filter((_, number) => number !== index);
  if (painted.length) return follow(clip, { ...clip.own, painted, learnt: false, taken: false });
  current?.stop();
  clip.own = null;
  say();
  changed("own");
  changed("dials");
}

/** Carry the painted frames along their clip, and show it move as soon as the seconds in view are done. */
async function follow(clip, own) {
  const wrong = part("#sv-own-way .sv-alert");
  mended(wrong, null);
  const mine = (current = { clip, stop: () => post(`/api/previews/${mine.id}/cancel`).catch(() => {}) });
  const bar = make("progress", { "aria-label": t("following") });
  const text = make("span", {}, t("own_finding"));
  const notes = make("p", { class: "sv-quiet" });
  part("#sv-own-now").replaceChildren(
    make("div", { class: "sv-row" }, bar, text, make("button", { type: "button", class: "sv-plain", onclick: mine.stop }, t("stop"))), notes);
  let seen = false;
  const see = (marks) => {
    if (!seen) clip.own = { ...own, learnt: true };
    if (clip.own) clip.own.marks = marks;
    changed("own");
    if (!seen && clip === now.clip) {
      chooseStyle("painted");
      playMoving();
    }
    seen = true;
  };
  const show = ({ progress, notes: said, followed, keyframes }) => {
    if (current !== mine) return;
    notes.textContent = said.join(" · ");
    if (followed && !seen) see(keyframes);
    if (progress?.name === "following the painting") [bar.max, bar.value] = [progress.total || 1, progress.done];
    else bar.removeAttribute("value"); // it looks through the film: first the seconds in view, then all
    text.textContent = progress?.eta_seconds && bar.value ? t("left", { time: clock(progress.eta_seconds) }) : seen ? t("following") : t("own_finding");
  };
  try {
    const begun = await post("/api/painted", { source: clip.source.name, at: position(), painted: own.painted, paint: look().paint, watched: true });
    mine.id = begun.id;
    const { state, notes: said, keyframes } = await finished(begun, show);
    if (current !== mine) return;
    say(state === "done" ? said.join(" · ") : "");
    if (state === "done") see(keyframes);
  } catch (error) {
    if (current !== mine) return;
    say();
    mended(wrong, error);
  }
}

const say = (text = "") => part("#sv-own-now").replaceChildren(...(text ? [make("p", { class: "sv-quiet" }, text)] : []));
