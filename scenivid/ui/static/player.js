// Source and result as one film on the stage: the same moment in both. Neither goes on while the other isn't ready,
// and whichever is ahead waits.
import { make } from "./ask.js";
import { shape, wiped } from "./compare.js";
import { Pairs } from "./pairs.js";
import { changed } from "./state.js";
import { t } from "./words.js";

const FAR_S = 0.08; // apart, from which on the one ahead waits
const READY = 3; // HTMLMediaElement.HAVE_FUTURE_DATA

export class Player {
  /**
   * @param views {source, result}, each {url, offset}; offset in seconds: where the other's beginning lies in this one
   * @param rate frames a second
   * @param start seconds in the source at which the result begins, for the timecode
   */
  constructor({ source, result }, rate, start) {
    const video = ({ url, offset }) => Object.assign(make("video", { src: url, preload: "auto", playsinline: true }), { muted: true, late: offset || 0 });
    Object.assign(this, { rate, start, playing: false, frames: 1 });
    this.videos = [video(result), video(source)];
    this.element = this.figure = wiped(...this.videos, [t("before"), t("after")]);
    this.pairs = new Pairs(this.videos, rate);
    this.videos[1].after(...this.pairs.canvases);
    const [lead] = this.videos;
    lead.addEventListener("loadedmetadata", () => {
      this.frames = Math.max(1, Math.round(lead.duration * rate));
      shape(this.figure, lead.videoWidth, lead.videoHeight);
      this.seek(0);
      this.play();
    });
    for (const one of this.videos) one.addEventListener("seeked", this.arrived);
  }

  /** A paused frame is shown by the videos themselves, at full resolution, as soon as both are there. */
  arrived = () => {
    if (!this.playing && !this.videos.some((video) => video.seeking)) this.pairs.uncover();
    changed("screen");
  };

  /** Seconds that a video is in. */
  at = (video) => video.currentTime - video.late;

  get frame() {
    const paired = this.playing ? this.pairs.time : null;
    return Math.min(this.frames - 1, paired === null ? Math.floor(this.at(this.videos[0]) * this.rate + 0.01) : Math.round(paired * this.rate));
  }

  seek(seconds) {
    for (const video of this.videos) {
      video.pause();
      video.currentTime = seconds + video.late;
    }
  }

  go(frame) {
    this.playing = false;
    this.pairs.stop();
    this.seek((Math.min(Math.max(0, frame), this.frames - 1) + 0.5) / this.rate); // the middle of a frame
    changed("screen");
  }

  play() {
    if (this.playing) return;
    this.playing = true;
    this.pairs.start();
    changed("screen");
    this.together();
  }

  pause() {
    this.go(this.frame); // both videos go to the same frame
  }

  close() {
    this.playing = false;
    this.pairs.stop();
    for (const video of this.videos) video.removeAttribute("src"), video.load(); // or the browser goes on loading
  }

  sound() {
    this.videos[0].muted = !this.videos[0].muted;
    return !this.videos[0].muted;
  }

  /** Once for every picture on the screen, while it plays. */
  together = () => {
    if (!this.playing) return;
    const [lead, other] = this.videos;
    const ready = this.videos.every((video) => !video.seeking && (video.readyState >= READY || video.ended));
    const ahead = this.at(lead) - this.at(other);
    if (lead.ended || (other.ended && ahead < FAR_S)) this.seek(0);
    else if (!ready) this.videos.forEach((video) => video.pause());
    else {
      this.run(lead, ahead < FAR_S);
      this.run(other, ahead > -FAR_S);
      other.playbackRate = Math.min(1.1, Math.max(0.9, 1 + ahead));
    }
    changed("screen");
    requestAnimationFrame(this.together);
  };

  run(video, on) {
    if (!on) video.pause();
    else if (video.paused && !video.ended) video.play().catch((error) => error.name === "NotAllowedError" && this.pause()); // the browser wants a press first
  }
}

/** A finished picture, before and after. */
export function compared({ source, result }) {
  const image = (view, alt) => make("img", { src: view.url, alt });
  const figure = wiped(image(result, t("after")), image(source, t("before")), [t("before"), t("after")]);
  const first = figure.querySelector("img");
  first.addEventListener("load", () => shape(figure, first.naturalWidth, first.naturalHeight));
  return { element: figure, figure, frames: 1, frame: 0, rate: 24, start: 0, playing: false, go() {}, play() {}, pause() {} };
}
