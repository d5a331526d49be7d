// The stage shows one thing at a time: a frame, a preview that moves, or a film that is done. This file holds which,
// its controls below it, 100 % and full screen.
//
// What is shown is a screen: {element, figure, frames, frame, rate, start, playing, play(), pause(), go(frame), close()}.
// One that has a position of its own also has its `clip`.
import { part, timecode } from "./ask.js";
import { mended } from "./mend.js";
import { zoom } from "./compare.js";
import { changed, moment, now, on } from "./state.js";
import { t } from "./words.js";

let screen = null;

/** What is shown now. */
export const shown = () => screen;

/** Seconds in the clip at which the frame that is shown begins, be it a still, a preview or a result. */
export function position() {
  const rate = now.clip?.source?.rate_hz;
  if (!rate || screen?.clip !== now.clip || !(screen.frames > 1)) return now.at;
  return moment(Math.round((screen.start + screen.frame / screen.rate) * rate), rate);
}

/** Show a screen in place of the one before. */
export function show(next) {
  if (screen === next) return;
  screen?.close?.();
  screen = next;
  part("#sv-screen").replaceChildren(next.element);
  part("#sv-sound").hidden = !next.sound;
  mended(part("#sv-wrong"), null);
  part("#sv-notes").replaceChildren();
  zoom(pressed("#sv-whole"), next.figure);
  changed("shown");
  changed("screen");
}

const pressed = (query) => part(query).getAttribute("aria-pressed") === "true";

export function watchStage() {
  const stage = part("#sv-stage");
  const bar = part("#sv-at");
  const code = part("#sv-code");
  bar.addEventListener("input", () => screen?.go(Number(bar.value)));
  part("#sv-back").addEventListener("click", () => screen?.go(screen.frame - 1));
  part("#sv-on").addEventListener("click", () => screen?.go(screen.frame + 1));
  part("#sv-play").addEventListener("click", () => (screen?.playing ? screen.pause() : screen?.play()));
  code.addEventListener("change", () => {
    const wanted = frames(code.value, screen.rate);
    code.blur(); // it shows again where the picture is
    screen.go(wanted === null ? screen.frame : wanted - begin());
  });
  part("#sv-whole").addEventListener("click", ({ target }) => {
    target.setAttribute("aria-pressed", String(!pressed("#sv-whole")));
    zoom(pressed("#sv-whole"), screen?.figure);
    changed("zoom");
  });
  part("#sv-sound").addEventListener("click", ({ target }) => target.setAttribute("aria-pressed", String(screen.sound())));
  const full = (on) => {
    part("#sv-full").setAttribute("aria-pressed", String(on));
    document.documentElement.classList.toggle("sv-filled", on); // where a browser has no full screen, as on iPhones
    if (on) stage.parentElement.requestFullscreen?.().catch(() => {});
    else if (document.fullscreenElement) document.exitFullscreen();
  };
  part("#sv-full").addEventListener("click", () => full(!pressed("#sv-full")));
  document.addEventListener("fullscreenchange", () => document.fullscreenElement || full(false));
  document.addEventListener("keydown", (event) => {
    if (event.key === "Escape" && pressed("#sv-full")) full(false);
    if (event.key === " " && event.target === document.body && screen?.frames > 1) {
      event.preventDefault();
      part("#sv-play").click();
    }
  });
  on(["screen", "part"], draw);
}

const begin = () => Math.round((screen?.start ?? 0) * (screen?.rate ?? 24));

function draw() {
  const bar = part("#sv-at");
  const moves = Boolean(screen && screen.frames > 1);
  part("#sv-time").hidden = !moves;
  if (!moves) return;
  const { frame, frames, rate, playing, ready } = screen;
  bar.max = frames - 1;
  bar.value = frame;
  const text = timecode((begin() + frame) / rate, rate);
  bar.setAttribute("aria-valuetext", text);
  if (document.activeElement !== part("#sv-code")) part("#sv-code").value = text;
  const button = part("#sv-play");
  if (button.dataset.playing !== String(playing)) {
    button.dataset.playing = String(playing);
    button.setAttribute("aria-label", playing ? t("pause") : t("play"));
  }
  const share = (number) => `${((100 * number) / frames).toFixed(2)}%`; // what is painted of a preview is marked
  bar.style.setProperty("--from", share(ready?.[0] ?? 0));
  bar.style.setProperty("--to", share(ready?.[1] ?? 0));
}

/** The frame of a timecode, 1:05:12 as well as 0:01:05:12; of seconds, 65.5. */
function frames(text, rate) {
  if (/^\s*\d+([.,]\d+)?\s*$/.test(text)) return Math.round(Number(text.replace(",", ".")) * rate);
  const parts = text.split(":").map(Number);
  if (parts.length > 4 || parts.some(Number.isNaN)) return null;
  const last = parts.pop();
  return parts.reduce((sum, value) => sum * 60 + value, 0) * Math.round(rate) + last;
}
