// The page before anything is chosen: our own clip, painted in one look after the other.
import { make, part } from "./ask.js";
import { now, on } from "./state.js";
import { add } from "./tray.js";
import { t } from "./words.js";

const LOOKS = ["anime", "dusk", "night"]; // in looks.mp4, a picture of four: the source, then these
const [SWEEP, STAY] = [[0.12, 0.5], 1]; // shares of a round in which the line crosses the picture
const calm = matchMedia("(prefers-reduced-motion: reduce)");

export function watchEmpty() {
  const video = Object.assign(make("video", { src: "/scenivid/looks.mp4", playsinline: true, preload: "auto" }), { muted: true, loop: true });
  const canvas = make("canvas", { role: "img", "aria-label": t("invitation_picture") });
  const name = make("span");
  const button = make("button", { type: "button", "aria-label": t("pause"), "data-playing": "true", onclick: () => (video.paused ? video.play() : video.pause()) });
  const brush = canvas.getContext("2d");
  let [look, last] = [0, 0];
  const draw = () => {
    const empty = !part("#sv-empty").hidden;
    if (empty && video.readyState > 1) {
      if (video.currentTime < last) look = (look + 1) % LOOKS.length;
      last = video.currentTime;
      paint(video, canvas, brush, look, calm.matches ? 0.5 : line(last / (video.duration || 3)));
      name.textContent = LOOKS[look];
    }
    if (empty) requestAnimationFrame(draw);
  };
  for (const kind of ["play", "pause"]) video.addEventListener(kind, () => {
    button.dataset.playing = String(!video.paused);
    button.setAttribute("aria-label", video.paused ? t("play") : t("pause"));
  });
  part("#sv-show").append(make("figure", {}, canvas, make("figcaption", {}, name, button)));
  part("#sv-try").addEventListener("click", async () => {
    const clip = await (await fetch("/scenivid/clip.mp4")).blob();
    add([new File([clip], "scenivid.mp4", { type: "video/mp4", lastModified: 0 })]);
  });
  const place = () => {
    const empty = !now.clip;
    const was = part("#sv-empty").hidden;
    part("#sv-empty").hidden = !empty;
    part("#sv-app").hidden = empty;
    if (!empty) video.pause();
    else if (was || video.paused) {
      if (!calm.matches) video.play().catch(() => {});
      draw();
    }
  };
  on(["clip", "tray"], place);
  part("#sv-empty").hidden = true;
  return place;
}

/** Where the line stands in a round: the source is whole first, then the painting. */
function line(round) {
  const [from, to] = SWEEP;
  const share = Math.min(1, Math.max(0, (round - from) / (to - from)));
  return 1 - STAY * share * share * (3 - 2 * share);
}

function paint(video, canvas, brush, look, at) {
  const [width, height] = [video.videoWidth / 2, video.videoHeight / 2];
  if (canvas.width !== width) [canvas.width, canvas.height] = [width, height];
  const tile = (number, from, to) => to > from && brush.drawImage(video, (number % 2) * width + from, Math.floor(number / 2) * height, to - from, height, from, 0, to - from, height);
  const edge = Math.round(at * width);
  tile(0, 0, edge);
  tile(look + 1, edge, width);
  if (edge > 0 && edge < width) {
    brush.fillStyle = "#fff";
    brush.fillRect(edge - 1, 0, 2, height);
  }
}
