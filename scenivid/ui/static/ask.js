// Requests to the API, and small things that every part of the page needs.

/** JSON of an address; throws an Error with the server's one line. */
export async function ask(address, options = {}) {
  const answer = await fetch(address, options);
  if (answer.status === 204) return null;
  const values = await answer.json().catch(() => ({}));
  if (!answer.ok) throw refusal(answer.status, values, answer.statusText);
  return values;
}

/** What the server said no with. */
export function refusal(status, values, otherwise = "") {
  return Object.assign(new Error(values?.error || `${status} ${otherwise}`), { status, offers: values?.offers });
}

export const post = (address, values) =>
  ask(address, { method: "POST", body: values === undefined ? undefined : JSON.stringify(values) });

export const part = (query) => document.querySelector(query);

/** Runs `work` with the newest arguments, one at a time; it gets `stale()` first, which says whether newer ones wait. */
export function latest(work) {
  let [running, next] = [false, null];
  return async (...wanted) => {
    next = wanted;
    if (running) return;
    running = true;
    while (next) {
      const now = next;
      next = null;
      await work(() => next !== null, ...now);
    }
    running = false;
  };
}

export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** What is remembered in this browser. */
export const kept = {
  get(name) {
    try {
      return JSON.parse(localStorage.getItem(`scenivid-${name}`));
    } catch {
      return null;
    }
  },
  set: (name, value) => localStorage.setItem(`scenivid-${name}`, JSON.stringify(value)),
};

/** Wait for something that a child makes; calls show(status) on the way. */
export async function finished(status, show = () => {}) {
  while (status.state === "queued" || status.state === "running") {
    show(status);
    await pause(500);
    status = await ask(`/api/previews/${status.id}`);
  }
  if (status.state === "failed") throw new Error(status.error);
  return status;
}

/** An element: make("a", {href: "#"}, "text", child, …). */
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value != null) element.setAttribute(name, value);
  }
  element.append(...children);
  return element;
}

export function clock(seconds) {
  const whole = Math.round(seconds);
  const [hours, minutes] = [Math.floor(whole / 3600), Math.floor(whole / 60) % 60];
  const rest = String(whole % 60).padStart(2, "0");
  return hours ? `${hours}:${String(minutes).padStart(2, "0")}:${rest}` : `${minutes}:${rest}`;
}

/** A frame's place as editors write it: 0:01:05:12. */
export function timecode(seconds, rate) {
  const frames = Math.round(seconds * rate);
  const base = Math.max(1, Math.round(rate));
  const two = (value) => String(value).padStart(2, "0");
  const whole = Math.floor(frames / base);
  return [Math.floor(whole / 3600), two(Math.floor(whole / 60) % 60), two(whole % 60), two(frames % base)].join(":");
}

export function size(bytes) {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let unit = 0;
  while (bytes >= 1000 && unit < units.length - 1) (bytes /= 1000), unit++;
  return `${bytes >= 10 || !unit ? Math.round(bytes) : bytes.toFixed(1)} ${units[unit]}`;
}

/** An error whose text is already in the user's language. */
export const localError = (text) => Object.assign(new Error(text), { translated: true });
