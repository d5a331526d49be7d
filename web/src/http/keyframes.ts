/** Sheets and painted keyframes through the HTTP API. */
import type { Backend } from "../ui/backend.ts";
import { localError, t } from "../ui/i18n.ts";
import { get, query, runTask, type Task, toApi } from "./api.ts";
import { previewable } from "./face-models.tsx";
import { toKeyframes, toProgress } from "./jobs.ts";

/** Runs a task to its end. It throws if the server stopped the task, as it does when another tab starts one. */
async function finish(
  path: string,
  body: object,
  signal: AbortSignal,
  onUpdate: (task: Task) => void,
): Promise<Partial<Task>> {
  let last: Partial<Task> = {};
  await runTask(path, body, task => onUpdate((last = task)), signal);
  if (last.state !== "done" && !signal.aborted) throw localError(t("cancelled"));
  return last;
}

// These tasks aren't `watched`: browsers pause a page's polling while the user is in the image editor.
export const keyframes: Backend["keyframes"] = {
  frameUrl: ({ id }, at, options) =>
    `/api/frames?${query({ source: id, at, ...(options && { options: JSON.stringify(toApi(previewable(options))) }) })}`,
  imageUrl: id => `/api/uploads/${id.replace("upload:", "")}/image`,
  prompts: of => get(`${of}/prompts`),

  async sheets({ id }, { start, duration }, count, signal, onProgress) {
    const {
      sheets = [],
      missing_shots,
      complete_count,
    } = await finish("sheets", { source: id, start, duration, count }, signal, task =>
      onProgress(toProgress(task.progress)),
    );
    return { list: sheets.map(({ name }) => name), missing: missing_shots, completeCount: complete_count };
  },
  async locate({ id }, { start, duration }, painted, times, signal, onProgress) {
    const { located = [] } = await finish(
      "keyframes",
      { source: id, start, duration, painted, ...times },
      signal,
      task => onProgress(toProgress(task.progress)),
    );
    return located.map(({ name, aligned, time, problem }) => ({ image: name, aligned, time, problem }));
  },
  async propagate({ id }, at, { painted, propagation, inference_size, start, duration }, signal, onUpdate) {
    await finish("painted", { source: id, at, painted, propagation, inference_size, start, duration }, signal, task => {
      const done = task.state === "done";
      onUpdate({
        ...toProgress(task.progress),
        done,
        notes: task.notes ?? [],
        keyframes: done || task.followed ? toKeyframes(task.keyframes) : undefined,
      });
    });
  },
};
