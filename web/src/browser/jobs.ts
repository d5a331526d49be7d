/** The queue of jobs, which run one after the other in the worker and last as long as the page. */
import type { Estimate, Job, Options } from "../ui/backend.ts";
import { t } from "../ui/i18n.ts";
import type { Client } from "./client.ts";
import type { Progress } from "./engine/worker.ts";
import { explained } from "./strings.ts";

/** Share of a job from which on its own speed replaces the estimate; before, the two are mixed. */
const MEASURED = 0.2;

export class Jobs {
  onChange: (jobs: Job[]) => void = () => {};
  /** The newest first. */
  private list: Job[] = [];
  private removed: Job | null = null;
  private running: { id: string; began: number; estimated: number | null; cancelled: boolean } | null = null;
  private count = 0;
  private readonly names = new Set<string>();
  private readonly worker: () => Promise<Client>;
  private readonly estimate: (source: string, options: Options) => Promise<Required<Estimate>>;

  constructor(worker: Jobs["worker"], estimate: Jobs["estimate"]) {
    [this.worker, this.estimate] = [worker, estimate];
  }

  submit(source: Job["source"], options: Options): void {
    this.set([{ id: String(++this.count), source, options, state: "queued" }, ...this.list]);
  }

  async control({ id }: Job, action: "cancel" | "resume" | "remove" | "restore"): Promise<void> {
    const job = this.list.find(one => one.id === id),
      { removed, running } = this;
    if (action === "restore" && removed) {
      this.removed = null;
      this.set([...this.list, removed].sort((one, other) => Number(other.id) - Number(one.id)));
    } else if (action === "resume") this.update(id, { state: "queued", error: undefined, progress: undefined });
    else if (action === "cancel" && (job?.state === "queued" || job?.state === "running")) {
      if (running?.id === id) running.cancelled = true;
      this.update(id, { state: "stopped", latest: undefined });
      if (running?.id === id) await (await this.worker()).cancel();
    } else if (action === "remove" && job) {
      this.removed = job;
      this.set(this.list.filter(one => one !== job));
      if (!removed?.result) return;
      for (const url of [removed.result.url, removed.result.posterUrl]) if (url) URL.revokeObjectURL(url);
      await (await this.worker()).forget(removed.id);
    }
  }

  progressed({ fraction, latest }: Progress): void {
    const { running } = this;
    if (!running || running.cancelled) return latest.image.close();
    const measured = (performance.now() - running.began) / 1000 / fraction,
      trust = Math.min(1, fraction / MEASURED);
    const total = trust * measured + (1 - trust) * (running.estimated ?? measured),
      before = this.find(running.id).latest;
    this.update(running.id, { progress: { fraction, secondsLeft: fraction ? total * (1 - fraction) : null }, latest });
    before?.image.close();
  }

  private async run({ id, source, options }: Job): Promise<void> {
    const running: Jobs["running"] = (this.running = {
      id,
      began: performance.now(),
      estimated: null,
      cancelled: false,
    });
    const { began } = running; // before the model is loaded, which the speed must not include
    let outcome: Partial<Job>;
    this.update(id, { state: "running", progress: { fraction: 0 } });
    try {
      const worker = await this.worker(),
        { seconds, quality, width, height } = await this.estimate(source.id, options);
      if (running.cancelled) throw new DOMException("cancelled", "AbortError");
      Object.assign(running, { began: performance.now(), estimated: seconds });
      const blob = await worker.render(id, source.id, { ...options, quality });
      const name = this.claimName(
        `${source.title.replace(/\.[^.]*$/, "")}-${options.style}`,
        source.isImage ? "png" : "mp4",
      );
      const url = URL.createObjectURL(new File([blob], name, { type: source.isImage ? "image/png" : "video/mp4" }));
      const notes = [`${width} × ${height}`, ...(source.isImage ? [] : [t(`quality_${quality}`)])].map(text => ({
        text,
      }));
      const posterUrl = source.isImage ? url : await poster(this.find(id)?.latest?.image);
      outcome = {
        state: "done",
        result: { url, name, bytes: blob.size, posterUrl, notes, seconds: (performance.now() - began) / 1000 },
      };
    } catch (error) {
      outcome = { state: "failed", error: explained(error) };
    }
    this.running = null;
    this.update(id, running.cancelled ? {} : { ...outcome, latest: undefined });
  }

  /** Numbers the names that repeat: a.mp4, a-2.mp4. */
  private claimName(stem: string, extension: string): string {
    let name = `${stem}.${extension}`;
    for (let n = 2; this.names.has(name); n++) name = `${stem}-${n}.${extension}`;
    this.names.add(name);
    return name;
  }

  private find(id: string): Job {
    return this.list.find(one => one.id === id)!;
  }

  private update(id: string, changes: Partial<Job>): void {
    this.set(this.list.map(one => (one.id === id ? { ...one, ...changes } : one)));
  }

  private set(list: Job[]): void {
    this.onChange((this.list = list));
    const next = !this.running && this.list.findLast(({ state }) => state === "queued");
    if (next) void this.run(next);
  }
}

/** The URL of a small JPEG. */
async function poster(image?: ImageBitmap): Promise<string | undefined> {
  if (!image) return undefined;
  const canvas = new OffscreenCanvas(Math.ceil((216 * image.width) / image.height), 216);
  canvas.getContext("2d")!.drawImage(image, 0, 0, canvas.width, canvas.height);
  return URL.createObjectURL(await canvas.convertToBlob({ type: "image/jpeg" }));
}
