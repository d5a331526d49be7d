/** Polls the server's jobs. */
import { signal } from "@preact/signals";
import type { Failure, Job, Keyframes, Progress } from "../ui/backend.ts";
import { percent, t } from "../ui/i18n.ts";
import { failure, revision } from "../ui/state.ts";
import { type ApiJob, type ApiKeyframes, type ApiProgress, get, refusal } from "./api.ts";

const POLL_MS = { starting: 100, ending: 250, busy: 1000, idle: 5000, lost: 2000, hidden: 10_000 };
/** Quick polls of a queued job, after which it is taken to wait for another user's. */
const QUEUED_POLLS = 5;

export const connectionError = signal<Failure | null>(null);
/** The newest frame of each running job. */
const latest = new Map<string, Job["latest"]>();
let listener: (jobs: Job[]) => void,
  timer = 0,
  requests = 0,
  answered = 0,
  queuedPolls = 0,
  previous = "";

export function watchJobs(onJobs: typeof listener): Promise<void> {
  listener = onJobs;
  document.addEventListener("visibilitychange", () => document.hidden || refreshJobs());
  return refreshJobs();
}

export async function refreshJobs(): Promise<void> {
  const number = ++requests;
  let wait = POLL_MS.lost;
  try {
    const found = await get<ApiJob[]>("jobs"),
      running = found.filter(({ state }) => state === "running");
    if (!document.hidden) await Promise.all(running.map(fetchLatest));
    for (const id of latest.keys()) if (!running.some(job => job.id === id)) latest.delete(id);
    if (number < answered) return; // a later request was answered first
    const text = JSON.stringify([found, [...latest]]);
    if (text !== previous) listener(found.map(toJob));
    if (connectionError.value) [failure.value, revision.value] = [null, revision.value + 1]; // requests failed meanwhile
    [answered, previous, connectionError.value] = [number, text, null];
    const ending = running.some(
      ({ progress }) => progress && ((progress.eta_seconds ?? Infinity) < 1.5 || toProgress(progress).fraction === 1),
    );
    const queued = found.some(({ state }) => state === "queued");
    const starting = running.length
      ? running.some(({ progress }) => !progress?.done)
      : queued && ++queuedPolls < QUEUED_POLLS;
    if (!queued) queuedPolls = 0;
    wait = POLL_MS[starting ? "starting" : ending ? "ending" : running.length || queued ? "busy" : "idle"];
  } catch (error) {
    connectionError.value = error as Failure;
  }
  clearTimeout(timer);
  timer = setTimeout(refreshJobs, document.hidden ? POLL_MS.hidden : wait);
}

async function fetchLatest({ id, latest_frame: at }: ApiJob): Promise<void> {
  if (at == null || at === latest.get(id)?.at) return;
  const image = await fetch(`/api/jobs/${id}/frame`)
    .then(response => response.blob())
    .then(createImageBitmap)
    .catch(() => null);
  if (image) latest.set(id, { at, image });
}

export function toProgress(progress: ApiProgress): Progress {
  return {
    fraction: progress?.fraction ?? (progress?.total ? progress.done / progress.total : null),
    secondsLeft: progress?.eta_seconds,
  };
}

/** One per cent of following can take long, so the bar has no value at first, and then shows at least that much. */
export function toFollowingProgress(found: ApiProgress): Progress {
  const { fraction, secondsLeft } = toProgress(found);
  return fraction ? { fraction: Math.max(0.01, fraction), secondsLeft } : { fraction: null };
}

/** Following precedes the first frame, so its time left isn't that of the job. */
function toJobProgress(found: ApiProgress): Progress {
  if (found?.name !== "following the objects") return toProgress(found);
  const { fraction } = toFollowingProgress(found);
  return { fraction, label: `${t("object_following")} ${fraction ? percent(fraction) : "…"}` };
}

export const toKeyframes = (found?: ApiKeyframes): Keyframes => ({
  transparent: found?.transparent,
  times: found?.placed?.map(({ time }) => time) ?? [],
  next: found?.least_certain?.time ?? null,
});

function toJob(job: ApiJob): Job {
  const {
      id,
      state,
      command,
      result: url,
      settings: { over, ...settings },
    } = job,
    notes = job.notes.map((text, index) => ({ text, code: job.note_codes[index] }));
  return {
    id,
    state,
    command,
    options: { ...settings, style: over ?? settings.style, size: parseInt(settings.size || "") || null },
    source: { id: job.source, title: job.title, isImage: job.still },
    progress: toJobProgress(job.progress),
    latest: latest.get(id),
    keyframes: toKeyframes(job.keyframes),
    flicker: job.flicker ?? undefined,
    error: job.error ? refusal(500, job) : undefined,
    result: url
      ? {
          url,
          notes,
          name: job.result_name,
          bytes: job.size,
          seconds: job.seconds ?? undefined,
          keyframeSeconds: job.keyframe_seconds,
          posterUrl: `/api/jobs/${id}/poster`,
        }
      : undefined,
  };
}
