// A few seconds that move: shown while they are painted, again and again. Every frame is a picture of its own, before
// and after, so that both sides are always of one moment.
import { clock, finished, make, post } from "./ask.js";
import { label, shape, wiped } from "./compare.js";
import { look } from "./dials.js";
import { previewable } from "./effects.js";
import { mended } from "./mend.js";
import { show, shown } from "./stage.js";
import { changed, moment, now, on, seeAt } from "./state.js";
import { t } from "./words.js";

const AHEAD = 8; // frames that are fetched before they are due
let current = null;

export function watchMoving() {
  addEventListener("pagehide", () => current?.making && navigator.sendBeacon(`/api/previews/${current.id}/cancel`));
  on(["clip", "at", "dials", "against"], () => current?.stop()); // it is about something else now
}

/** Paint no more of the preview: the film has the machine to itself. */
export const stopMoving = () => current?.stop();

/** Have the next five seconds painted, and play what there is of them. */
export async function playMoving() {
  current?.stop();
  const { clip, at } = now;
  const film = (current = new Film(clip, at));
  shown()?.figure.append(film.waiting);
  try {
    const begun = await post("/api/previews", { source: clip.source.name, at, watched: true, ...previewable(look()) });
    film.id = begun.id;
    if (film !== current) return film.stop(); // given up meanwhile
    const update = (status) => film === current && film.update(status);
    update(await finished(begun, update));
  } catch (error) {
    if (film !== current) return;
    film.stop();
    mended(document.querySelector("#sv-wrong"), error);
  }
  film.making = false;
  film.waiting.remove();
}

class Film {
  constructor(clip, at) {
    const { rate_hz: rate, frames, duration } = clip.source;
    Object.assign(this, { clip, rate, frames: frames ?? Math.round((duration ?? 0) * rate), start: 0, making: true, playing: false });
    this.first = Math.round(at * rate); // of the clip's frames
    this.at = 0;
    this.sides = { source: t("before"), without: t("each_alone") };
    this.left = "source";
    this.there = { source: 0, with: 0, without: 0 };
    this.files = new Map(); // compressed: decoded, some seconds would fill the memory
    this.canvases = [make("canvas"), make("canvas")];
    this.element = this.figure = wiped(...this.canvases, ["", t("after")]);
    this.side = make("button", { type: "button", title: t("left_side"), onclick: () => this.compare() }, this.sides.source);
    this.figure.querySelector("figcaption span").replaceWith(make("span", {}, this.side));
    this.waiting = make("div", { class: "sv-waiting", role: "status" }, t("painting"));
  }

  get frame() {
    return this.first + this.at;
  }

  /** Which of the clip's frames are painted. */
  get ready() {
    return [this.first, this.first + this.length];
  }

  /** Frames that both sides have. */
  get length() {
    return Math.min(this.there[this.left], this.there.with);
  }

  update({ state, frames, progress, before }) {
    if (frames) this.there = frames;
    this.side.disabled = !this.there.without;
    if (state === "queued" && before) this.waiting.textContent = t("before_you", { n: before });
    else if (progress?.eta_seconds != null && this.length) this.waiting.textContent = t("left", { time: clock(progress.eta_seconds) });
    if (this.length && shown() !== this) {
      show(this);
      this.figure.append(this.waiting);
      this.play();
    }
    if (shown() === this) changed("screen");
  }

  /** Hold it against the source, or against a painting of each frame by itself. */
  compare() {
    this.left = this.left === "source" ? "without" : "source";
    this.side.textContent = this.sides[this.left];
    this.at = Math.min(this.at, Math.max(0, this.length - 1));
    if (!this.playing) this.draw();
  }

  play() {
    if (this.playing) return;
    this.playing = true;
    let due = performance.now();
    const next = async () => {
      if (!this.playing) return;
      await this.draw();
      due = Math.max(due + 1000 / this.rate, performance.now() - 200);
      setTimeout(() => {
        if (this.playing) this.at = (this.at + 1) % Math.max(1, this.length);
        next();
      }, Math.max(0, due - performance.now()));
    };
    next();
  }

  pause() {
    this.playing = false;
    changed("screen");
  }

  go(frame) {
    this.playing = false;
    const at = frame - this.first;
    if (at < 0 || at >= this.length) return seeAt(moment(Math.min(Math.max(0, frame), this.frames - 1), this.rate));
    this.at = at;
    return this.draw();
  }

  close() {
    this.playing = false;
  }

  /** Somebody wants something else: what isn't painted yet never will be. */
  stop() {
    if (this.making && this.id) post(`/api/previews/${this.id}/cancel`).catch(() => {});
    this.making = false;
    this.waiting.remove();
    if (current === this) current = null;
  }

  async draw() {
    const { at } = this;
    const ways = ["with", this.left];
    try {
      const files = await Promise.all(ways.map((way) => this.file(way, at)));
      for (let next = at + 1; next <= Math.min(at + AHEAD, this.length - 1); next++) ways.forEach((way) => this.file(way, next));
      const pictures = await Promise.all(files.map((file) => createImageBitmap(file)));
      this.canvases.forEach((canvas, index) => {
        const picture = pictures[index];
        if (canvas.width !== picture.width) {
          [canvas.width, canvas.height] = [picture.width, picture.height];
          shape(this.figure, picture.width, picture.height);
        }
        canvas.getContext("2d").drawImage(picture, 0, 0);
        picture.close();
      });
    } catch {} // a frame that doesn't come is passed over
    if (shown() === this) changed("screen");
  }

  file(way, number) {
    const key = `${way}/${number}`;
    if (!this.files.has(key)) {
      this.files.set(key, fetch(`/api/previews/${this.id}/${key}`).then((answer) => {
        if (answer.ok) return answer.blob();
        throw new Error(answer.statusText);
      }));
      this.files.get(key).catch(() => this.files.delete(key));
    }
    return this.files.get(key);
  }
}
