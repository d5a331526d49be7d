/** Requests to the HTTP API, and the shapes of its answers. */
import { sleep } from "../ui/async.ts";
import type { Failure, Job, Offer, Options, Painting, Source, Span, Track } from "../ui/backend.ts";
import { localError, t } from "../ui/i18n.ts";

const POLL_MS = 400;
/** While the user waits for a task's first result. */
const FIRST_POLL_MS = 80;

export type ApiProgress = {
  name?: string;
  done: number;
  total: number | null;
  eta_seconds?: number | null;
  fraction?: number | null;
} | null;
export type ApiKeyframes = {
  placed?: { time: number }[];
  least_certain?: { time: number } | null;
  transparent?: boolean;
} | null;

export interface ApiSource {
  name: string;
  title: string;
  width: number;
  height: number;
  rate_hz: number;
  frames: number | null;
  duration: number | null;
  still: boolean;
  hdr: boolean;
  transparent: boolean;
  poster: number;
}

export interface ApiJob {
  id: string;
  source: string;
  title: string;
  still: boolean;
  settings: ReturnType<typeof toApi>;
  state: Job["state"];
  progress: ApiProgress;
  error: string | null;
  offers: Offer[];
  command: string;
  result: string | null;
  result_name: string;
  size: number;
  notes: string[];
  note_codes: (string | null)[];
  seconds: number | null;
  keyframe_seconds: number;
  latest_frame: number | null;
  keyframes: ApiKeyframes;
  flicker: Job["flicker"] | null;
}

/** A preview or other background task. `before` counts the tasks ahead of it. */
export interface Task {
  id: string;
  state: Job["state"];
  progress: ApiProgress;
  error: string | null;
  before?: number;
  frames?: Record<Track, number>;
  notes?: string[];
  followed?: boolean;
  provisional?: boolean;
  keyframes?: ApiKeyframes;
  covered?: Span;
  spans?: Span[];
  sheets?: { name: string }[];
  missing_shots?: number[];
  complete_count?: number | null;
  located?: (Omit<Painting, "image"> & { name: string })[];
}

export function refusal(status: number, { error, offers }: { error?: string | null; offers?: Offer[] }): Failure {
  return Object.assign(new Error(error || `HTTP status ${status}`), { status, offers });
}

/** Throws the server's error, or one without a status if there is no connection. */
export async function request(path: string, init?: RequestInit): Promise<Response> {
  const response = await fetch(`/api/${path}`, init).catch(() => Promise.reject(localError(t("server_gone"))));
  if (!response.ok) throw refusal(response.status, await response.json().catch(() => ({})));
  return response;
}

export const get = async <Answer>(path: string): Promise<Answer> => (await request(path)).json();
export const post = async <Answer>(path: string, body?: object): Promise<Answer> =>
  (await request(path, { method: "POST", body: JSON.stringify(body) })).json();
export const remove = async (path: string) => void (await request(path, { method: "DELETE" }));
export const query = (values: Record<string, string | number>) =>
  new URLSearchParams(values as Record<string, string>).toString();

/** Starts a background task and waits for its end. It is cancelled if `signal` aborts or the page is left. */
export async function runTask(
  path: string,
  body?: object,
  onUpdate?: (task: Task) => void,
  signal?: AbortSignal,
): Promise<void> {
  let task = await post<Task>(path, body);
  const isActive = () => task.state === "queued" || task.state === "running";
  const cancel = () => isActive() && navigator.sendBeacon(`/api/previews/${task.id}/cancel`),
    finished = new AbortController();
  if (signal?.aborted) return void cancel();
  signal?.addEventListener("abort", cancel, finished);
  if (signal) addEventListener("pagehide", cancel, finished);
  try {
    while (task.state !== "failed" && !signal?.aborted) {
      onUpdate?.(task);
      if (!isActive()) return;
      await sleep((task.progress?.done ?? 0) < 2 && !task.before ? FIRST_POLL_MS : POLL_MS);
      task = await get(`previews/${task.id}`);
    }
    if (task.state === "failed") throw refusal(500, task);
  } finally {
    finished.abort();
  }
}

/** The API takes `size` as the command line does, and the style below keyframes as `over`. */
export const toApi = (options: Options) => ({
  ...options,
  size: options.size && `${options.size}p`,
  over: options.painted && options.style !== "painted" ? options.style : null,
});

export function toSource({
  name,
  title,
  width,
  height,
  rate_hz,
  frames,
  duration,
  still,
  hdr,
  transparent,
  poster,
}: ApiSource): Source {
  const rate = rate_hz || 24;
  return {
    id: name,
    title,
    width,
    height,
    rate,
    hdr,
    transparent,
    poster,
    isImage: still,
    frames: still ? 1 : (frames ?? Math.max(1, Math.round((duration ?? 0) * rate))),
  };
}
