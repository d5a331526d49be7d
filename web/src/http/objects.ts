/** Selecting and following objects through the HTTP API. */
import type { Backend } from "../ui/backend.ts";
import { request, runTask } from "./api.ts";
import { toFollowingProgress } from "./jobs.ts";

const send = (path: string, body: object) => request(path, { method: "POST", body: JSON.stringify(body) });

export const objects: Backend["objects"] = {
  prepare: async ({ id }, at) => void (await send("objects/prepare", { source: id, at })),
  async matte({ id }, object) {
    const response = await send("objects/matte", { source: id, object });
    return createImageBitmap(await response.blob());
  },
  // The task isn't `watched`: following takes minutes, and browsers pause the polling of a page in the background.
  async follow({ id }, object, trim, signal, onUpdate) {
    let isDone = false;
    await runTask(
      "objects/follow",
      { source: id, object, ...trim },
      ({ state, progress, covered, spans = [] }) => {
        isDone = state === "done";
        onUpdate({ ...toFollowingProgress(progress), covered, spans });
      },
      signal,
    );
    return isDone;
  },
};
