/** Where a film grows: a file of the browser's own, so that long ones don't fill the memory. */
import type { StreamTargetChunk } from "mediabunny";

const DAY_MS = 86_400_000;

export interface Store {
  into: WritableStream<StreamTargetChunk>;
  /** The file, once all is written. */
  file(): Promise<Blob>;
  forget(): Promise<void>;
}

/** A new file; in memory where the browser gives none, as in some private windows. */
export async function newStore(): Promise<Store> {
  const folder = await navigator.storage?.getDirectory?.().catch(() => null);
  if (!folder) return inMemory();
  await removeOld(folder);
  const name = `${Date.now()}.mp4`,
    handle = await folder.getFileHandle(name, { create: true });
  const access = await handle.createSyncAccessHandle();
  const into = new WritableStream<StreamTargetChunk>({
    write({ data, position }) {
      if (access.write(data, { at: position }) < data.byteLength)
        throw new DOMException("no room", "QuotaExceededError");
    },
    close: () => access.close(),
    abort: () => access.close(),
  });
  return {
    into,
    file: () => handle.getFile(),
    async forget() {
      access.close();
      await folder.removeEntry(name).catch(() => {});
    },
  };
}

function inMemory(): Store {
  let bytes = new Uint8Array(2 ** 20),
    length = 0;
  const into = new WritableStream<StreamTargetChunk>({
    write({ data, position }) {
      length = Math.max(length, position + data.byteLength);
      if (length > bytes.length) {
        const larger = new Uint8Array(2 * length);
        larger.set(bytes);
        bytes = larger;
      }
      bytes.set(data, position);
    },
  });
  return {
    into,
    file: async () => new Blob([bytes.subarray(0, length)]),
    forget: async () => {
      bytes = new Uint8Array(0);
    },
  };
}

/** Films of earlier visits: another window may still show one of today. */
async function removeOld(folder: FileSystemDirectoryHandle): Promise<void> {
  for await (const name of folder.keys())
    if (Date.now() - parseInt(name) > DAY_MS) await folder.removeEntry(name).catch(() => {});
}
