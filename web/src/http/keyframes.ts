/** Sheets and painted keyframes through the HTTP API. */
import type { Backend, Progress } from "../ui/backend.ts";
import { localError, t } from "../ui/i18n.ts";
import { get, query, runTask, type Task, toApi } from "./api.ts";
import { previewable } from "./face-models.tsx";
import { toKeyframes } from "./jobs.ts";

const progressOf = ({ progress }: Task): Progress => ({ fraction: progress?.total ? progress.done / progress.total : null });

/** Runs a task to its end. It throws if the server stopped the task, as it does when another tab starts one. */
async function finish(path: string, body: object, signal: AbortSignal, onUpdate: (task: Task) => void): Promise<Partial<Task>> {
  let last: Partial<Task> = {};
  await runTask(path, body, task => onUpdate((last = task)), signal);
  if (last.state !== "done" && !signal.aborted) throw localError(t("cancelled"));
  return last;
}

// These tasks aren't `watched`: browsers pause a page's polling while the user is in the image editor.
export const keyframes: Backend["keyframes"] = {
  frameUrl: ({ id }, at, options) => `/api/frames?${query({ source: id, at, ...(options && { options: JSON.stringify(toApi(previewable(options))) }) })}`,
  imageUrl: id => `/api/uploads/${id.replace("upload:", "")}/image`,
  prompts: () => get("sheets/prompts"),

  async sheets({ id }, { start, duration }, signal, onProgress) {
    const { sheets = [] } = await finish("sheets", { source: id, start, duration }, signal, task => onProgress(progressOf(task)));
    return sheets.map(({ name }) => name);
  },
  async locate({ id }, { start, duration }, painted, likely, signal, onProgress) {
    const { located = [] } = await finish("keyframes", { source: id, start, duration, painted, likely }, signal, task => onProgress(progressOf(task)));
    return located.map(({ name, aligned, time, problem }) => ({ image: name, aligned, time, problem }));
  },
  async propagate({ id }, at, { painted, propagation, paint, start, duration }, signal, onUpdate) {
    await finish("painted", { source: id, at, painted, propagation, paint, start, duration }, signal, task => {
      const done = task.state === "done";
      onUpdate({ ...progressOf(task), done, notes: task.notes ?? [], keyframes: done || task.followed ? toKeyframes(task.keyframes) : undefined });
    });
  },
};
