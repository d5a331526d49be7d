// What is chosen now, and who wants to know when it changes.

/** `clip`: the one that is seen, of the tray; `at`: seconds in it; `against`: a look that is seen on the left. */
export const now = { clip: null, at: 0, against: null };

/** Seconds from which on a frame is the first. Files may round its time to milliseconds: so are these, down. */
export const moment = (frame, rate) => Math.floor((frame / rate) * 1000 + 1e-6) / 1000;

const listeners = new Map();

/** Call `does` whenever `what` has changed: "clip", "at", "dials" (the look), "part", "against", "own" (painted frames of the clip), "tray", "jobs" (their states), "progress", "styles", "models" (the face models are ready). */
export function on(what, does) {
  for (const one of [what].flat()) listeners.set(one, [...(listeners.get(one) ?? []), does]);
}

/** See another moment of the clip. */
export function seeAt(seconds) {
  now.at = seconds;
  if (now.clip) now.clip.at = seconds;
  changed("at");
}

export const changed = (what) => (listeners.get(what) ?? []).forEach((does) => does());
