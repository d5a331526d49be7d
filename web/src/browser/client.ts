/** The worker, as functions that can be awaited. */
import type { Device } from "./engine/model.ts";
import type { Calls, Progress } from "./engine/worker.ts";

export type Client = Omit<Calls, "begin"> & { where: string };

type Waiting = { resolve: (result: never) => void; reject: (error: Error) => void };

/** Each device gets a new worker: ONNX Runtime can't be initialised again after a failure. */
export async function startWorker(onProgress: (progress: Progress) => void): Promise<Client> {
  let failure: unknown;
  for (const device of await devices()) {
    const worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" }),
      call = connect(worker, onProgress);
    try {
      const known: Record<string, unknown> = { where: await call("begin", device), then: undefined };
      return new Proxy(known, {
        get: (_, name: keyof Calls) => (name in known ? known[name] : (...values: unknown[]) => call(name, ...values)),
      }) as Client;
    } catch (error) {
      worker.terminate();
      failure = error;
    }
  }
  throw failure;
}

function connect(
  worker: Worker,
  onProgress: (progress: Progress) => void,
): (name: keyof Calls, ...values: unknown[]) => Promise<unknown> {
  const waiting = new Map<number, Waiting>();
  let last = 0;
  worker.onmessage = ({ data }) => {
    if (data.progress) return onProgress(data.progress);
    const call = waiting.get(data.id);
    waiting.delete(data.id);
    if (data.error) call?.reject(Object.assign(new Error(), data.error));
    else call?.resolve(data.result as never);
  };
  worker.onerror = event => {
    for (const { reject } of waiting.values()) reject(new Error(event.message || "the worker could not be loaded"));
    waiting.clear();
  };
  return (name, ...values) =>
    new Promise((resolve, reject) => {
      waiting.set(++last, { resolve, reject });
      worker.postMessage(
        { id: last, name, values },
        values.filter(value => value instanceof ImageBitmap),
      );
    });
}

/** The devices to try, the fastest first. */
async function devices(): Promise<Device[]> {
  const threads = self.crossOriginIsolated ? Math.min(navigator.hardwareConcurrency, 8) : 1;
  const counts = [...new Set([threads, 1])];
  return ((await hasGpu()) ? [true, false] : [false]).flatMap(gpu => counts.map(threads => ({ gpu, threads })));
}

async function hasGpu(): Promise<boolean> {
  if (!("Suspending" in WebAssembly)) return false;
  const adapter = await navigator.gpu?.requestAdapter().catch(() => null);
  return Boolean(adapter && !adapter.info.isFallbackAdapter); // a software adapter is slower than WebAssembly
}
