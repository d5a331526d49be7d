/** The browser app: the front end with a worker as its back end. Nothing leaves the device. */
import { mount } from "../ui/app.tsx";
import type { Backend, Options, Source } from "../ui/backend.ts";
import { cameraOpen, clips, failure, jobs as shownJobs } from "../ui/state.ts";
import { startWorker, type Client } from "./client.ts";
import { LARGEST } from "./engine/quality.ts";
import { files } from "./files.ts";
import { Jobs } from "./jobs.ts";
import { downloadNote, isolate, keepOffline } from "./offline.ts";
import { presets } from "./presets.ts";
import { explained, t } from "./strings.ts";
import { Trouble } from "./trouble.ts";

/** Shorter sides in pixels; null is the size that the job would have. */
const STILL_SIDES = { thumbnail: 216, draft: 216, background: null, screen: null, full: null };
const tooOld =
  !("DecompressionStream" in self && "OffscreenCanvas" in self && "WebAssembly" in self) && new Trouble("tooOld");

const sources = new Map<string, { source: Source; url: string }>();
const estimate = (id: string, options: Options) => inTurn(worker => worker.estimate(id, options));
const jobs = new Jobs(worker, estimate);
let started: Promise<Client> | null = null,
  queue: Promise<unknown> = Promise.resolve(),
  opened = 0,
  ownStyles = 0;

const browser: Backend = {
  persistent: false,
  example: {
    clip: "sample/clip.mp4",
    showcase: "sample/styles.webp",
    styles: files.offered.slice(0, 3).map(({ name }) => name),
  },
  defaultDuration: 10,
  maxSize: LARGEST,
  slots: {
    landing: () => (
      <>
        <p class="quiet">{downloadNote()}</p>
        <Installed />
      </>
    ),
    options: Installed,
  },

  async connect(onJobs) {
    jobs.onChange = onJobs;
    if (tooOld) failure.value = explained(tooOld);
    return {
      styles: files.offered,
      options: ["strength", "ink", "consistency", "quality", "size", "start", "duration"],
      formats: ["mp4", "png"],
    };
  },
  async open(file) {
    const id = String(++opened),
      { width, height, video } = await inTurn(worker => worker.open(id, file));
    const { rate = 1, duration = 1, droppedAudio: codec } = video ?? {};
    const source: Source = {
      id,
      title: file.name,
      width,
      height,
      rate,
      frames: Math.max(1, Math.round(duration * rate)),
      isImage: !video,
      warning: codec ? t("droppedAudio", { codec }) : undefined,
    };
    sources.set(id, { source, url: URL.createObjectURL(file) });
    return source;
  },
  find: async id => sources.get(id)!.source,
  still: async ({ id }, at, options, size) => ({
    image: await inTurn(worker =>
      worker.still(id, at, options && { ...options, start: null, duration: null, size: null }, STILL_SIDES[size]),
    ),
  }),
  live: (image, options) => inTurn(worker => worker.live(image, options)),
  estimate: ({ id }, options) => estimate(id, options),
  submit: async (source, options) => jobs.submit(source, options),
  control: (job, action) => jobs.control(job, action),
  async views({ source: { id }, options, result }) {
    const {
        source: { rate },
        url,
      } = sources.get(id)!,
      offsets = await inTurn(worker => worker.offsets(id, options));
    return { source: { url, offset: offsets.source }, result: { url: result!.url, offset: offsets.result }, rate };
  },
  cuts: async ({ id }, start, end) => (await worker()).cuts(id, start, end),
  async export({ id, source, options }, chosen, onProgress) {
    const what = { ...chosen, labels: [t("labelBefore"), t("labelAfter")] };
    const client = await worker(),
      timer = setInterval(async () => {
        const fraction = await client.comparisonProgress(id, what);
        if (fraction !== null) onProgress({ fraction });
      }, 500);
    const file = await client
      .comparison(id, source.id, options, what)
      .catch(error => Promise.reject(explained(error)))
      .finally(() => clearInterval(timer));
    return URL.createObjectURL(new Blob([file], { type: "video/mp4" }));
  },

  presets,
  styleFiles: {
    // The other two are only accepted so that the error can say how to export them.
    suffixes: [".onnx", ".toml", ".safetensors"],
    async load(file) {
      const stem = file.name.replace(/\.[^.]*$/, ""),
        name = files.offered.some(style => style.name === stem) ? file.name : stem;
      const { ink } = await inTurn(worker => worker.addStyle(name, file));
      ownStyles++;
      return { name, description: file.name, defaults: { ink } };
    },
  },
};

function Installed() {
  return (
    <p class="quiet">
      {t("adds")}{" "}
      <a href="installation.html" target="_blank">
        {t("install")}
      </a>
    </p>
  );
}

/** The runtime and the model are downloaded when they are first needed. */
function worker(): Promise<Client> {
  started ??= (tooOld ? Promise.reject(tooOld) : startWorker(progress => jobs.progressed(progress))).then(
    client => {
      document.documentElement.dataset.where = client.where;
      void keepOffline();
      return client;
    },
    error => {
      started = null;
      throw error;
    },
  );
  return started;
}

/** Everything but jobs runs one call at a time, so that nothing slows down the timing that chooses the quality. */
function inTurn<Result>(call: (worker: Client) => Promise<Result>): Promise<Result> {
  const turn = queue
    .then(worker)
    .then(call)
    .catch(error => Promise.reject(explained(error)));
  queue = turn.catch(() => {});
  return turn;
}

void mount(browser);
let cameraUsed = false; // stays set, because a recording can arrive after the camera is closed
void isolate(() => !(cameraUsed ||= cameraOpen.value) && !clips.value.length && !shownJobs.value.length && !ownStyles);
