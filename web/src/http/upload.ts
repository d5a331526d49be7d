/** Resumable uploads: what has arrived stays on the server when the connection is lost or the page is closed. */
import { sleep } from "../ui/async.ts";
import type { Failure, OpenRequest, Source } from "../ui/backend.ts";
import { fileSize, t } from "../ui/i18n.ts";
import { load, store } from "../ui/storage.ts";
import { type ApiSource, get, post, refusal, remove, toSource } from "./api.ts";

const CHUNK_BYTES = 2 ** 25,
  REMEMBERED = 100,
  RETRY_MS = 1500;

type Upload = ApiSource | { name: string; size: number; received: number };
const pathOf = (name: string) => `uploads/${name.replace("upload:", "")}`;

export async function upload(file: File, { signal, onProgress, keyframe }: OpenRequest = {}): Promise<Source> {
  const key = `${file.name}/${file.size}/${file.lastModified}`,
    known = () => load<Record<string, string>>("uploads") ?? {};
  const sent = (bytes: number) =>
    onProgress?.({
      fraction: bytes / file.size,
      label: t("sent_of", { sent: fileSize(bytes), all: fileSize(file.size) }),
    });
  async function announce(): Promise<Upload> {
    const state = await post<Upload>("uploads", { name: file.name, size: file.size, painting: keyframe });
    store("uploads", { ...Object.fromEntries(Object.entries(known()).slice(-REMEMBERED)), [key]: state.name });
    return state;
  }
  // The same file may have been uploaded before, as a whole or in part.
  const look = (name?: string) =>
    name
      ? get<Upload>(pathOf(name)).catch((error: Failure) => (error.status ? announce() : Promise.reject(error)))
      : announce();

  let state = await look(known()[key]);
  while ("received" in state) {
    const { name, received }: { name: string; received: number } = state;
    sent(received);
    try {
      signal?.throwIfAborted();
      state = await send(
        `/api/${pathOf(name)}?at=${received}`,
        file.slice(received, received + CHUNK_BYTES),
        bytes => sent(received + bytes),
        signal,
      );
    } catch (error) {
      const { status = 0 } = error as Failure;
      if (signal?.aborted) await remove(pathOf(name)).catch(() => {}); // before an undo sends the file again
      if (signal?.aborted || status === 507 || (status >= 400 && status < 500)) throw error;
      onProgress?.({ fraction: received / file.size, label: t("connection_lost") });
      await sleep(RETRY_MS);
      state = await look(name).catch(() => state);
    }
  }
  return toSource(state);
}

/** XMLHttpRequest, because `fetch` reports no progress. A conflict (409) is answered with the state to go on from. */
function send(url: string, chunk: Blob, onProgress: (bytes: number) => void, signal?: AbortSignal): Promise<Upload> {
  return new Promise((resolve, reject) => {
    const request = Object.assign(new XMLHttpRequest(), { responseType: "json" as const });
    request.open("PATCH", url);
    request.upload.onprogress = event => onProgress(event.loaded);
    request.onloadend = () => {
      const { status, response } = request;
      if (response?.name && (status < 400 || status === 409)) resolve(response);
      else reject(refusal(status === 409 ? 0 : status, response ?? {}));
    };
    signal?.addEventListener("abort", () => request.abort());
    request.send(chunk);
  });
}
