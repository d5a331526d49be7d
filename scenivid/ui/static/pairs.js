// Two <video> elements never play exactly in step. Their recent frames are copied, and only two frames of the same
// moment are drawn, onto canvases that cover the videos during playback.
import { make } from "./ask.js";

const KEPT = 8; // frames of each video; more than the player lets them drift apart at 60 frames a second
const PATIENCE_MS = 1500; // without a match, after which the videos are uncovered, so that the picture doesn't freeze

export class Pairs {
  /**
   * @param videos [result, source], each with `late`, its offset in seconds
   * @param rate frames a second
   */
  constructor(videos, rate) {
    Object.assign(this, { videos, rate, time: null, active: false, recent: [[], []], matched: 0 });
    this.canvases = ["sv-pair", "sv-pair sv-before"].map((name) => make("canvas", { class: name, hidden: true }));
    videos.forEach((video, side) => {
      const presented = (_, { mediaTime }) => {
        if (this.active) this.add(side, mediaTime);
        video.requestVideoFrameCallback(presented);
      };
      video.requestVideoFrameCallback?.(presented);
    });
  }

  start() {
    [this.active, this.matched] = [true, performance.now()];
  }

  /** Stop drawing; the last pair stays until `uncover`. */
  stop() {
    [this.active, this.recent] = [false, [[], []]];
  }

  uncover() {
    this.time = null;
    for (const canvas of this.canvases) canvas.hidden = true;
  }

  add(side, mediaTime) {
    const [video, recent] = [this.videos[side], this.recent[side]];
    const copy = recent.length < KEPT ? { canvas: make("canvas") } : recent.shift();
    const frame = frameOf(video, mediaTime);
    const scale = Math.min(1, (video.clientWidth * devicePixelRatio) / video.videoWidth);
    draw(copy.canvas, frame ?? video, Math.max(1, Math.round(scale * video.videoWidth)), Math.max(1, Math.round(scale * video.videoHeight)));
    copy.time = (frame ? frame.timestamp / 1e6 : mediaTime) - video.late;
    frame?.close();
    recent.push(copy);
    const other = this.recent[1 - side].findLast(({ time }) => Math.abs(time - copy.time) <= 0.5 / this.rate);
    if (other) this.show(side ? [other, copy] : [copy, other]);
    else if (performance.now() - this.matched > PATIENCE_MS) this.uncover();
  }

  show(pair) {
    const back = this.time - pair[0].time;
    if (back > 0 && back < KEPT / this.rate && pair[0].time > 0) return; // older than the pair that is shown, and no new loop
    pair.forEach(({ canvas }, side) => {
      draw(this.canvases[side], canvas, canvas.width, canvas.height);
      this.canvases[side].hidden = false;
    });
    [this.time, this.matched] = [pair[0].time, performance.now()];
  }
}

/** A video may have advanced since its callback was scheduled; a VideoFrame has the time of its own pixels. */
function frameOf(video, mediaTime) {
  try {
    const frame = new VideoFrame(video);
    if (Math.abs(frame.timestamp / 1e6 - mediaTime) < 0.5) return frame;
    frame.close();
  } catch {} // no WebCodecs in this browser
  return null;
}

function draw(canvas, image, width, height) {
  if (canvas.width !== width || canvas.height !== height) [canvas.width, canvas.height] = [width, height];
  canvas.getContext("2d").drawImage(image, 0, 0, width, height);
}
