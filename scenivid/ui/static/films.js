// The films that were painted, or are being painted. Each keeps its element, so that no focus is lost when it changes.
import { ask, clock, finished, localError, make, part, post, size } from "./ask.js";
import { copy } from "./adjust.js";
import { choose, choosePart, set } from "./dials.js";
import { mended, noted } from "./mend.js";
import { compared, Player } from "./player.js";
import { show, shown } from "./stage.js";
import { changed, now } from "./state.js";
import { t } from "./words.js";
import { addKnown } from "./tray.js";

const MAIN = ["e_warp", "e_warp_8", "e_warp_over_source", "tof", "sharpness_ratio", "ssim"];
const cards = new Map();
let [timer, before, lost] = [0, "", false];

export const busy = (job) => job.state === "running" || job.state === "queued";

/** The jobs as they were last heard of, newest first. */
export const jobs = () => [...cards.values()].map((card) => card.job).sort((one, other) => other.number - one.number);

export function watchFilms() {
  document.addEventListener("visibilitychange", () => document.hidden || refresh());
  refresh();
}

export async function refresh() {
  clearTimeout(timer);
  let next = 5000;
  const wrong = part("#sv-lost");
  try {
    const found = await ask("/api/jobs");
    mended(wrong, null);
    lost = false;
    draw(found);
    const settled = found.map((job) => job.id + job.state).join();
    if (settled !== before) changed("jobs");
    before = settled;
    changed("progress");
    if (found.some(busy)) next = 1000;
  } catch (error) {
    lost = !error.status;
    mended(wrong, lost ? localError(t("server_gone")) : error);
    next = 2000;
  }
  clearTimeout(timer);
  timer = setTimeout(refresh, document.hidden ? 10000 : next);
}

function draw(found) {
  const done = found.filter((job) => job.state === "done").length;
  Object.assign(part("#sv-all"), { hidden: done < 2, textContent: t("save_all", { n: done }) });
  Object.assign(part("#sv-films-link"), { hidden: !found.length, textContent: t("films_n", { n: found.length }) });
  part(".sv-none").hidden = found.length > 0;
  const here = new Set(found.map((job) => job.id));
  for (const [id, card] of cards) {
    if (here.has(id)) continue;
    card.element.remove();
    cards.delete(id);
  }
  let before = null;
  for (const job of found) {
    if (!cards.has(job.id)) cards.set(job.id, new Card(job));
    const card = cards.get(job.id);
    card.show(job);
    const at = before ? before.nextSibling : part("#sv-list").firstChild;
    if (at !== card.element) part("#sv-list").insertBefore(card.element, at);
    before = card.element;
  }
}

/** Play what a job has made, on the stage. */
export async function showJob(job) {
  const wait = make("div", { class: "sv-waiting", role: "status" }, t("playable"));
  const { clip } = now;
  const here = () => cards.get(job.id)?.gone === false; // it may be removed meanwhile
  shown()?.figure.append(wait);
  try {
    await finished(await post(`/api/jobs/${job.id}/views`));
    const views = await ask(`/api/jobs/${job.id}/views`);
    if (!here() || now.clip !== clip) return;
    show(Object.assign(job.still ? compared(views) : new Player(views, views.result.rate || 24, job.settings.start || 0), { job: job.id, clip }));
  } catch (error) {
    if (here()) throw error;
  } finally {
    wait.remove();
  }
}

/** For an hour, what was removed can come back. */
function offerBack({ id, title }) {
  const line = make("p", { role: "status" }, `${t("removed", { title })} `, make("button", { type: "button", class: "sv-plain", onclick: async () => {
    await post(`/api/jobs/${id}/restore`).catch((error) => line.replaceChildren(error.message));
    line.remove();
    refresh();
  } }, t("undo")));
  part("#sv-removed").replaceChildren(line);
}

class Card {
  constructor(job) {
    [this.id, this.gone] = [job.id, false];
    const button = (label, does, more = {}) =>
      make("button", { type: "button", class: "sv-plain", onclick: () => this.doing(does), ...more }, label);
    this.bar = make("progress", { "aria-label": `${t("progress")}: ${job.title}` });
    this.text = make("p", { class: "sv-quiet" });
    this.wrong = make("div", { class: "sv-alert", role: "alert", hidden: true });
    this.figures = make("div", { class: "sv-figures" });
    this.poster = make("button", { type: "button", class: "sv-poster", "aria-label": `${t("open")}: ${job.title}`, onclick: () => this.doing(() => this.open()) });
    this.buttons = {
      download: make("a", { class: "sv-plain", href: `/api/jobs/${job.id}/result`, download: job.result_name, "aria-label": `${t("save")}: ${job.result_name}` }, t("save")),
      cancel: button(t("stop"), () => post(`/api/jobs/${job.id}/cancel`)),
      resume: button(t("go_on"), () => post(`/api/jobs/${job.id}/resume`)),
      flicker: button(t("measure"), () => this.measure()),
      copy: button(t("command"), () => copy(this.buttons.copy, job.command), { title: job.command }),
      remove: button(t("remove"), () => this.remove()),
    };
    this.element = make("li", { class: "sv-film", "data-job": job.id }, this.poster,
      make("div", {}, make("strong", {}, job.title), make("span", { class: "sv-quiet" }, ` ${job.settings.style}`), this.bar, this.text, this.wrong,
        make("div", { class: "sv-row" }, ...Object.values(this.buttons)), this.figures));
  }

  show(job) {
    const was = this.job;
    this.job = job;
    const { state, progress } = job;
    this.element.dataset.state = state;
    this.bar.hidden = !busy(job);
    if (progress?.total) [this.bar.max, this.bar.value] = [progress.total, progress.done];
    else this.bar.removeAttribute("value");
    this.text.textContent = said(job);
    if (!was || was.error !== job.error) this.say(job.error && { message: job.error, offers: job.offers });
    const done = state === "done";
    const visible = { download: done, flicker: done && !job.still && !job.flicker, cancel: busy(job), resume: state === "stopped" || state === "failed", copy: true, remove: state !== "running" };
    for (const [name, button] of Object.entries(this.buttons)) button.hidden = !visible[name];
    this.poster.disabled = !done;
    if (done && was?.state !== "done") this.poster.replaceChildren(make("img", { src: `/api/jobs/${job.id}/poster`, alt: "", loading: "lazy" }));
    if (job.flicker && !was?.flicker) this.figures.replaceChildren(table(job.flicker));
  }

  /** An error, with the job that would go well as a button. */
  say(error) {
    mended(this.wrong, error, (settings) => this.doing(async () => {
      await post("/api/jobs", { source: this.job.source, ...this.job.settings, ...settings });
      await ask(`/api/jobs/${this.id}`, { method: "DELETE" });
    }));
  }

  async doing(does) {
    this.say(null);
    try {
      await does();
    } catch (error) {
      this.say(error);
    }
    refresh();
  }

  /** As it was when it was painted: the clip, the look, the part; and the result plays. */
  async open() {
    const { source, settings } = this.job;
    await addKnown(source);
    if (settings.painted && String(now.clip.own?.painted) !== String(settings.painted)) now.clip.own = { painted: settings.painted, learnt: true, marks: this.job.keyframes };
    now.clip.mask = settings.mask;
    choose(settings);
    if (settings.painted) now.clip.own.taken = true;
    choosePart(settings.start, settings.duration);
    const format = settings.format ?? (this.job.still ? "png" : "mp4");
    set(this.job.still ? { picture: format } : { format, hdr: settings.hdr === "keep" });
    await showJob(this.job);
    part("#sv-app").scrollIntoView();
    part("#sv-play").focus({ preventScroll: true });
  }

  async remove() {
    const next = this.element.nextElementSibling || this.element.previousElementSibling;
    this.gone = true;
    if (shown()?.job === this.id) { // its files go: back to the frame
      shown().close?.();
      changed("at");
    }
    await ask(`/api/jobs/${this.id}?undo=true`, { method: "DELETE" }).catch((error) => {
      this.gone = false;
      throw error;
    });
    offerBack(this.job);
    await refresh();
    (part("#sv-removed button") ?? next?.querySelector("button:not([hidden])") ?? part("#sv-films-title")).focus();
  }

  async measure() {
    this.buttons.flicker.disabled = true;
    try {
      await finished(await post(`/api/jobs/${this.id}/flicker`), ({ progress }) =>
        this.job.flicker || this.figures.replaceChildren(t("measuring", { n: progress?.total ? Math.round((100 * progress.done) / progress.total) : 0 })));
    } catch (error) {
      this.figures.replaceChildren();
      throw error;
    } finally {
      this.buttons.flicker.disabled = false;
    }
  }
}

/** Is a job still at its painted frames, before the film itself? */
export const follows = (progress) => /^(looking through|following the painting)/.test(progress?.name);

/** How a job stands, in a line. */
function said({ state, progress, size: bytes, seconds, notes }) {
  if (state === "done") return [size(bytes), ...(seconds ? [t("painted_in", { time: clock(seconds) })] : []), ...notes.map(noted)].join(" · ");
  if (state === "queued") return t("waiting");
  if (state === "stopped") return progress?.total ? t("stopped_at", { n: Math.round((100 * progress.done) / progress.total) }) : t("stopped");
  if (state === "failed") return "";
  if (follows(progress)) return t("following");
  return progress?.eta_seconds == null ? t("beginning") : t("left", { time: clock(progress.eta_seconds) });
}

/** What the figures mean; on request the figures, those that matter most first. */
function table({ verdict, rows, warnings }) {
  const first = [...rows].sort((one, other) => MAIN.includes(other.key) - MAIN.includes(one.key));
  return make("div", {}, ...(verdict ? [make("p", { lang: "en" }, verdict)] : []),
    make("details", {}, make("summary", {}, t("figures")), tabular(first), ...warnings.map((text) => make("p", { class: "sv-quiet" }, text))));
}

function tabular(rows) {
  const head = make("tr", {}, ...["", t("before"), t("after"), t("better")].map((text) => (text ? make("th", { scope: "col" }, text) : make("td"))));
  const body = rows.map((row) => make("tr", {}, make("th", { scope: "row" }, row.label), ...[row.source, row.output, row.better].map((text) => make("td", {}, text))));
  return make("div", { class: "sv-table", lang: "en", tabindex: 0, role: "region", "aria-label": t("figures") }, make("table", {}, make("thead", {}, head), make("tbody", {}, ...body)));
}
