// The one button, and what it becomes: it paints every ticked file with this look; then it says how far that is; then
// it gives the films. It follows from the jobs there are: after a reload, or back at an earlier look, it stands the same.
import { clock, latest, make, part, pause, post } from "./ask.js";
import { open } from "./adjust.js";
import { LOOK, look, rest } from "./dials.js";
import { previewable } from "./effects.js";
import { busy, follows, jobs, refresh, showJob } from "./films.js";
import { mended } from "./mend.js";
import { stopMoving } from "./moving.js";
import { tellMe } from "./notify.js";
import { shareButtons } from "./share.js";
import { changed, now, on } from "./state.js";
import { t } from "./words.js";
import { partOf, ticked } from "./tray.js";

const SAME = [...LOOK, "start", "duration", "format", "hdr", "painted", "mask"];
const box = part("#sv-act");
const bar = make("progress", { max: 1, "aria-label": t("progress") });
const far = make("span", { class: "sv-far" });
const estimate = make("span", { class: "sv-quiet", id: "sv-estimate" });
let drawn = "";
let pressed = false; // a short job is done before the page has seen it run

export function watchAct() {
  box.append(make("button", { type: "button", class: "sv-button", id: "sv-adjust-open", "aria-controls": "sv-adjust", onclick: () => open("#sv-adjust", part("#sv-adjust").hidden) }, t("adjust")),
    make("div", { class: "sv-now" }), make("p", { class: "sv-hidden", role: "status" }));
  on(["tray", "clip", "dials", "part", "jobs", "progress", "own"], draw);
  on(["tray", "clip", "dials", "part", "jobs", "models"], guess);
  on("adjust", () => part("#sv-adjust-open").setAttribute("aria-expanded", String(!part("#sv-adjust").hidden)));
  draw();
}

const wanted = (clip) => ({ ...look(clip), ...rest(clip.source?.still, clip), ...(!clip.source?.still && partOf(clip)) });

/** The newest job that makes of a clip what is wanted of it now. */
export function jobOf(clip) {
  if (!clip?.source) return null;
  const values = wanted(clip);
  const same = ({ source, settings }) => source === clip.source.name && SAME.every((name) => JSON.stringify(settings[name] ?? null) === JSON.stringify(values[name] ?? null));
  return jobs().find(same) ?? null;
}

function draw() {
  const clips = ticked();
  const found = clips.map(jobOf);
  const state = found.length && found.every(Boolean) ? stateOf(found) : clips.some((clip) => clip.wanted.length) ? "coming" : "free";
  const key = JSON.stringify([state, clips.length, clips.every((clip) => clip.source?.still), found.map((job) => state !== "free" && job?.id)]);
  if (state === "running") tell(found);
  if (key === drawn) return;
  const [before] = JSON.parse(drawn || "[null]");
  drawn = key;
  const focused = part(".sv-now").contains(document.activeElement);
  const button = (text, does, main = true) => make("button", { type: "button", class: `sv-button ${main ? "sv-main" : ""}`, onclick: does }, text);
  const views = {
    free: () => [make("button", { type: "button", class: "sv-button sv-main", id: "sv-go", disabled: !clips.length, onclick: go },
      clips.length > 1 ? t("paint_files", { n: clips.length }) : clips[0]?.source?.still ? t("paint_picture") : t("paint_film")), estimate],
    coming: () => [far],
    running: () => [bar, far, tellMe(), button(t("stop"), () => each(found.filter(busy), "cancel"), false)],
    stopped: () => [button(t("go_on"), () => each(found.filter(({ state }) => state !== "done"), "resume"))],
    failed: () => [button(t("again"), () => each(found.filter(({ state }) => state === "failed"), "resume"))],
    done: () => shareButtons(found),
  };
  if (state === "coming") far.textContent = t("begins_later");
  part(".sv-now").replaceChildren(...views[state]());
  part(".sv-now").dataset.state = state;
  if (focused) part(".sv-now :is(button, a)")?.focus();
  mended(part("#sv-wrong"), state === "failed" ? wrongOf(found) : null, (settings) => again(clips, settings));
  const ended = (before === "running" || pressed) && state === "done";
  pressed &&= state === "coming";
  if (["done", "failed"].includes(state)) part("#sv-act > [role=status]").textContent = state === "done" ? t("is_done") : "";
  if (ended && found.length === 1 && now.clip === clips[0]) showJob(found[0]).catch((error) => mended(part("#sv-wrong"), error));
}

function stateOf(found) {
  if (found.some(busy)) return "running";
  return ["failed", "stopped"].find((state) => found.some((job) => job.state === state)) ?? "done";
}

function wrongOf(found) {
  const { error, offers } = found.find((job) => job.state === "failed");
  return { message: error, offers };
}

/** How far they are, together. */
function tell(found) {
  const share = ({ state, progress }) => (busy({ state }) ? (progress?.total && !follows(progress) ? progress.done / progress.total : 0) : 1);
  const done = found.reduce((sum, job) => sum + share(job), 0) / found.length;
  if (done) bar.value = done;
  else bar.removeAttribute("value");
  const [{ state, progress }] = found;
  if (found.length > 1) far.textContent = t("of_done", { n: found.filter((job) => !busy(job)).length, all: found.length });
  else if (state === "queued") far.textContent = t("waiting");
  else if (follows(progress)) far.textContent = t("following");
  else far.textContent = progress?.eta_seconds == null ? t("beginning") : t("left", { time: clock(progress.eta_seconds) });
}

async function each(found, does) {
  pressed = does === "resume";
  for (const { id } of found) await post(`/api/jobs/${id}/${does}`).catch((error) => mended(part("#sv-wrong"), error));
  refresh();
}

/** Paint what is ticked; what is still on its way follows as soon as it is here, with the look of this moment. */
async function go() {
  const settings = new Map(ticked().map((clip) => [clip, look(clip)]));
  stopMoving();
  pressed = true;
  let wrong = null;
  const submit = (clip, more = {}) => post("/api/jobs", { source: clip.source.name, ...wanted(clip), ...settings.get(clip), ...more }).catch((error) => (wrong = error));
  for (const clip of ticked()) {
    if (jobOf(clip)) continue;
    if (clip.source) await submit(clip);
    else clip.wanted.push(async () => {
      await submit(clip);
      await refresh();
      mended(part("#sv-wrong"), wrong);
    });
  }
  await refresh();
  changed("progress");
  mended(part("#sv-wrong"), wrong);
}

/** A job failed, and would go well with these settings. */
async function again(clips, settings) {
  pressed = true;
  for (const clip of clips) {
    const job = jobOf(clip);
    if (job?.state !== "failed") continue;
    await post("/api/jobs", { source: job.source, ...job.settings, ...settings }).catch((error) => mended(part("#sv-wrong"), error));
  }
  refresh();
}

/** What it will take, as earlier jobs or a frame painted now tell. */
const guess = latest(async (stale) => {
  await pause(300);
  const here = ticked().filter((clip) => clip.source && !clip.source.still);
  if (stale()) return;
  estimate.textContent = "";
  if (!here.length) return;
  const requests = new Map(); // one for each set of options: clips may differ in their range and their mask
  for (const clip of here) {
    const options = JSON.stringify({ ...previewable(look(clip)), ...partOf(clip) });
    requests.set(options, [...(requests.get(options) ?? []), clip.source.name]);
  }
  let seconds = 0;
  for (const [options, sources] of requests) seconds += (await post("/api/estimate", { sources, ...JSON.parse(options) }).catch(() => ({}))).seconds ?? NaN;
  if (seconds >= 0) estimate.textContent = seconds < 90 ? t("about_seconds", { n: Math.max(1, Math.round(seconds)) }) : t("about_minutes", { n: Math.round(seconds / 60) });
});
