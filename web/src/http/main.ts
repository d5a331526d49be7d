/** `scenivid ui`: the front end with the HTTP API as its back end. */
import { mount } from "../ui/app.tsx";
import type { Backend, Options, View } from "../ui/backend.ts";
import { draw } from "../ui/controls.tsx";
import { t } from "../ui/i18n.ts";
import { DEFAULTS } from "../ui/state.ts";
import { type ApiSource, get, post, query, remove, request, runTask, toApi, toSource } from "./api.ts";
import { checkModels, previewable } from "./face-models.tsx";
import { refreshJobs, toKeyframes, toProgress, watchJobs } from "./jobs.ts";
import { server, slots, watchKernels } from "./server.tsx";
import { upload } from "./upload.ts";

type ApiStyle = { name: string; about: string; lines: number; commercial_use: boolean; effects: Partial<Options>; defaults: Partial<Options> };
type ApiPreset = { id: string; name: string; look: Partial<Options>; picture: string; style_file: string; command: string };

const SIZES = { thumbnail: { thumbnail: true }, draft: { small: true }, screen: {}, full: { whole: true } };

/** The first is the default, and neighbours differ the most. Installed styles follow. */
const ORDER = ["anime", "ink", "watercolor", "gouache", "night", "retro", "dusk", "cel", "gouache", "aozora"];
const rank = ({ name }: ApiStyle) => (ORDER.includes(name) ? ORDER.indexOf(name) : ORDER.length);

const http: Backend = {
  persistent: true,
  followsPeople: true,
  example: { clip: "/scenivid/clip.mp4", showcase: "/scenivid/looks.mp4", styles: ["anime", "watercolor", "gouache"] },
  notificationWorker: "/scenivid/notes-worker.js",
  slots,

  async connect(onJobs) {
    const [styles, here] = await Promise.all([get<ApiStyle[]>("styles"), get<typeof server.value>("here"), watchJobs(onJobs), checkModels()]);
    server.value = here;
    void watchKernels();
    return {
      styles: styles.sort((one, other) => rank(one) - rank(other)).map(({ name, about, lines, commercial_use, effects, defaults }) =>
        ({ name, description: about, nonCommercial: !commercial_use, defaults: { ink: lines, ...effects, ...defaults } })),
      options: Object.keys(DEFAULTS) as (keyof Options)[],
      formats: ["mp4", "mp4-hevc", "webm", "gif", "mov-prores", "mkv-ffv1", "png", "jpg"],
    };
  },
  open: upload,
  find: async id => toSource(await get<ApiSource>(`sources?${query({ source: id })}`)),
  cuts: async ({ id }, start, end) => (await get<{ cuts: number[] }>(`cuts?${query({ source: id, start, end })}`)).cuts,

  async still({ id }, at, options, size) {
    const body = JSON.stringify({ source: id, at, ...(options ? previewable(options) : { style: "none", before: true }), ...SIZES[size] });
    const response = await request("stills", { method: "POST", body });
    const list = (header: string): string[] => JSON.parse(response.headers.get(header) ?? "[]"), codes = list("Scenivid-Note-Codes");
    return { image: await createImageBitmap(await response.blob()), notes: list("Scenivid-Notes").map((text, index) => ({ text, code: codes[index] })) };
  },
  async live(image, options) {
    const canvas = document.createElement("canvas");
    draw(canvas, image);
    image.close();
    const body = await new Promise<Blob | null>(resolve => canvas.toBlob(resolve, "image/jpeg", 0.9));
    const response = await request(`live?${query({ options: JSON.stringify(previewable(options)) })}`, { method: "POST", body });
    return createImageBitmap(await response.blob());
  },
  preview: ({ id: source }, at, options, onUpdate, signal) =>
    runTask("previews", { source, at, watched: true, ...previewable(options), quality: options.quality === "best" ? "best" : "draft" }, ({ id, state, progress, before, frames }) => onUpdate({
      ...toProgress(progress), ...(state === "queued" && before && { label: t("ahead_in_queue", { n: before }) }),
      ready: frames ?? { source: 0, with: 0, without: 0 },
      frame: async (track, index) => (await request(`previews/${id}/${track}/${index}`)).blob(),
    }), signal),
  estimate: ({ id }, options) => post("estimate", { sources: [id], ...toApi(options) }),
  command: async ({ id }, options) => (await post<{ command: string }>("command", { source: id, ...toApi(options) })).command,
  skyUrl: name => `/scenivid/sky-${name}.webp`,

  submit: ({ id }, options) => post("jobs", { source: id, ...toApi(options) }).then(refreshJobs),
  control: ({ id }, action) => (action === "remove" ? remove(`jobs/${id}?undo=true`) : post(`jobs/${id}/${action}`)).then(refreshJobs),
  async views({ id }) {
    await runTask(`jobs/${id}/views`);
    const views = await get<Record<"source" | "result", View & { rate: number | null }>>(`jobs/${id}/views`);
    return { ...views, rate: views.result.rate || 24 };
  },
  async export({ id }, what, onProgress) {
    await runTask(`jobs/${id}/exports`, what, ({ progress }) => onProgress(toProgress(progress)));
    return `/api/jobs/${id}/exports?${query(what)}`;
  },
  measure: ({ id }, onProgress) => runTask(`jobs/${id}/flicker`, undefined, ({ progress }) => onProgress(toProgress(progress))).then(refreshJobs),
  archiveUrl: jobs => `/api/results.zip?${jobs.map(({ id }) => `job=${id}`).join("&")}`,

  presets: {
    list: async () => (await get<ApiPreset[]>("looks")).map(one => ({ ...one, options: one.look, imageUrl: one.picture, fileUrl: one.style_file })),
    save: (name, { id }, at, options) => post("looks", { source: id, at, name, ...options }),
    remove: ({ id }) => remove(`looks/${id}`),
  },
  keyframes: {
    frameUrl: ({ id }, at) => `/api/frames?${query({ source: id, at })}`,
    propagate: ({ id }, at, { painted, paint }, signal, onUpdate) =>
      runTask("painted", { source: id, at, painted, paint, watched: true }, ({ state, progress, notes = [], followed, keyframes }) => {
        const done = state === "done", counted = progress?.name === "following the painting" && progress.total;
        onUpdate({
          notes, fraction: done ? 1 : counted ? progress.done / counted : null, keyframes: done || followed ? toKeyframes(keyframes) : undefined,
          ...(counted && progress.eta_seconds ? { secondsLeft: progress.eta_seconds } : { label: t(followed ? "propagating" : "keyframe_locating") }),
        });
      }, signal),
  },
};

void mount(http);
