/** `scenivid ui`: the front end with the HTTP API as its back end. */
import { mount } from "../ui/app.tsx";
import type { Backend, Export, Face, Options, Progress, Style, View } from "../ui/backend.ts";
import { draw } from "../ui/controls.tsx";
import { language, t } from "../ui/i18n.ts";
import { DEFAULTS, resolved } from "../ui/state.ts";
import { type ApiSource, get, post, query, remove, request, runTask, type Task, toApi, toSource } from "./api.ts";
import { checkModels, previewable } from "./face-models.tsx";
import { refreshJobs, toProgress, watchJobs } from "./jobs.ts";
import { keyframes } from "./keyframes.ts";
import { objects } from "./objects.ts";
import { server, slots, watchKernels } from "./server.tsx";
import { upload } from "./upload.ts";

type ApiStyle = {
  name: string;
  default: boolean;
  about: string;
  lines: number;
  commercial_use: boolean;
  effects: Partial<Options>;
  defaults: Partial<Options>;
  inert: Style["inert"];
};
type ApiPreset = {
  id: string;
  name: string;
  look: Partial<Options>;
  picture: string;
  style_file: string;
  command: string;
};

const SIZES = {
  thumbnail: { thumbnail: true },
  background: { background: true },
  draft: { small: true },
  screen: {},
  full: { whole: true },
};
/** Seconds for which a still waits for the analysis of its shot. */
const WAIT_S = { first: 0.3, patient: 1 };

/** The default comes before these, and installed styles follow. */
const ORDER = ["anime", "scene", "ink", "watercolor", "gouache", "night", "retro", "dusk", "cel", "aozora"];
const rank = (style: ApiStyle) => (style.default ? -1 : [...ORDER, style.name].indexOf(style.name));

const exportFields = (what: Export) => ({ ...what, language: language.value });

/** The task's second half renders the frames again without deflickering. Playback doesn't wait for that, so it isn't counted. */
function previewProgress({ progress }: Task): Progress {
  if (!progress?.total) return toProgress(progress);
  const { done, total, eta_seconds } = progress,
    left = Math.max(0, total / 2 - done);
  return { fraction: 1 - (2 * left) / total, secondsLeft: eta_seconds && (eta_seconds * left) / (total - done) };
}

const http: Backend = {
  persistent: true,
  followsPeople: true,
  exportsImages: true,
  example: { clip: "/scenivid/clip.mp4", showcase: "/scenivid/looks.mp4", styles: ["anime", "watercolor", "gouache"] },
  notificationWorker: "/scenivid/notes-worker.js",
  slots,

  async connect(onJobs) {
    const [styles, here] = await Promise.all([
      get<ApiStyle[]>("styles"),
      get<typeof server.value>("here"),
      watchJobs(onJobs),
      checkModels(),
    ]);
    server.value = here;
    void watchKernels();
    return {
      styles: styles
        .sort((one, other) => rank(one) - rank(other))
        .map(({ name, about, lines, commercial_use, effects, defaults, inert }) => ({
          name,
          inert,
          description: about,
          nonCommercial: !commercial_use,
          defaults: { ink: lines, ...effects, ...defaults },
        })),
      options: Object.keys(DEFAULTS) as (keyof Options)[],
      formats: ["mp4", "mp4-hevc", "webm", "gif", "mov-prores", "mkv-ffv1", "png", "jpg"],
    };
  },
  open: upload,
  find: async id => toSource(await get<ApiSource>(`sources?${query({ source: id })}`)),
  seconds: async ({ id }, at) => (await get<{ seconds: number }>(`times?${query({ source: id, at })}`)).seconds,
  cuts: async ({ id }, start, end) => (await get<{ cuts: number[] }>(`cuts?${query({ source: id, start, end })}`)).cuts,

  async still({ id }, at, options, size, patient) {
    const wait = patient ? WAIT_S.patient : WAIT_S.first;
    const body = JSON.stringify({
      source: id,
      at,
      wait,
      ...(options ? toApi(previewable(options)) : { style: "none", before: true }),
      ...SIZES[size],
    });
    const response = await request("stills", { method: "POST", body });
    const list = (header: string): string[] => JSON.parse(response.headers.get(header) ?? "[]"),
      codes = list("Scenivid-Note-Codes");
    const leadIn = Number(response.headers.get("Scenivid-Lead-In") ?? 1);
    return {
      image: await createImageBitmap(await response.blob()),
      leadIn,
      notes: list("Scenivid-Notes").map((text, index) => ({ text, code: codes[index] })),
    };
  },
  async live(image, options) {
    const canvas = document.createElement("canvas");
    draw(canvas, image);
    image.close();
    const body = await new Promise<Blob | null>(resolve => canvas.toBlob(resolve, "image/jpeg", 0.9));
    const response = await request(`live?${query({ options: JSON.stringify(previewable(options)) })}`, {
      method: "POST",
      body,
    });
    return createImageBitmap(await response.blob());
  },
  preview: ({ id: source }, at, options, onUpdate, signal) =>
    runTask(
      "previews",
      { source, at, watched: true, ...toApi(previewable(options)), draft: resolved(options).quality !== "best" },
      task =>
        onUpdate({
          ...previewProgress(task),
          ...(task.state === "queued" && task.before && { label: t("ahead_in_queue", { n: task.before }) }),
          ready: task.frames ?? { source: 0, with: 0, without: 0 },
          provisional: task.provisional,
          frame: async (track, index) => (await request(`previews/${task.id}/${track}/${index}`, { signal })).blob(), // cancelling deletes the frames
        }),
      signal,
    ),
  async faces({ id }, at, options) {
    const faces = await post<Face[]>("faces", { source: id, at, ...toApi(options) });
    return faces.map(face => ({ ...face, at }));
  },
  cast: async ({ id }, options, point) =>
    (await post<{ people: Face[] | null }>("cast", { source: id, point, ...toApi(options) })).people,
  estimate: ({ id }, options) => post("estimate", { sources: [id], ...toApi(options) }),
  command: ({ id }, options) => post("command", { source: id, ...toApi(options) }),
  skyUrl: name => `/scenivid/sky-${name}.webp`,

  submit: ({ id }, options, omitsObjects) =>
    post(omitsObjects ? "jobs?omits_objects=true" : "jobs", { source: id, ...toApi(options) }).then(refreshJobs),
  control: ({ id }, action) =>
    (action === "remove" ? remove(`jobs/${id}?undo=true`) : post(`jobs/${id}/${action}`)).then(refreshJobs),
  async views({ id }) {
    await runTask(`jobs/${id}/views`);
    const views = await get<Record<"source" | "result", View & { rate: number | null }>>(`jobs/${id}/views`);
    return { ...views, rate: views.result.rate || 24 };
  },
  async export({ id }, what, onProgress) {
    const fields = exportFields(what);
    await runTask(`jobs/${id}/exports`, fields, ({ progress }) => onProgress(toProgress(progress)));
    return `/api/jobs/${id}/exports?${query(fields)}`;
  },
  exportPreviewUrl: ({ id }, what) =>
    `/api/jobs/${id}/exports/preview?${query(exportFields({ ...what, size: "auto" }))}`,
  measure: ({ id }, onProgress) =>
    runTask(`jobs/${id}/flicker?quick=true`, undefined, ({ progress }) => onProgress(toProgress(progress))).then(
      refreshJobs,
    ),
  archiveUrl: jobs => `/api/results.zip?${jobs.map(({ id }) => `job=${id}`).join("&")}`,

  presets: {
    list: async () =>
      (await get<ApiPreset[]>("looks")).map(one => ({
        ...one,
        options: one.look,
        imageUrl: one.picture,
        fileUrl: one.style_file,
      })),
    save: (name, { id }, at, options) => post("looks", { source: id, at, name, ...options }),
    remove: ({ id }) => remove(`looks/${id}?undo=true`),
    restore: ({ id }) => post(`looks/${id}/restore`),
  },
  objects,
  keyframes,
};

void mount(http);
