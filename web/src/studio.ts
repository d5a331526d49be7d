/** The worker, as functions that can be waited for. */
import type { Backend } from "./painter.ts";
import type { Progress, Studio as Calls } from "./worker.ts";

export interface Failure extends Error {
  /** "Trouble" for what people can do something about, else the name of the browser's error. */
  kind: string;
}

export type Studio = Omit<Calls, "begin"> & { begin(): ReturnType<Calls["begin"]> };

type Waiting = { resolve: (result: never) => void; reject: (error: Failure) => void };

/** `begin` must succeed before any other call. */
export function openStudio(progressed: (progress: Progress) => void): Studio {
  const waiting = new Map<number, Waiting>();
  let worker: Worker, last = 0;

  function start(): void {
    worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" });
    worker.onmessage = ({ data }) => {
      if (data.progress) return progressed(data.progress);
      const call = waiting.get(data.id);
      waiting.delete(data.id);
      if (data.error) call?.reject(Object.assign(new Error(data.error.message), { kind: data.error.kind }));
      else call?.resolve(data.result as never);
    };
    worker.onerror = event => {
      for (const { reject } of waiting.values()) reject(Object.assign(new Error(event.message || "the worker could not be loaded"), { kind: "Error" }));
      waiting.clear();
    };
  }

  const call = (name: keyof Calls, ...words: unknown[]) => new Promise((resolve, reject) => {
    waiting.set(++last, { resolve, reject });
    worker.postMessage({ id: last, name, words });
  });

  /** Each backend gets a new worker: ONNX Runtime can't be initialised again after a failure. */
  async function begin(): Promise<unknown> {
    let failure: unknown;
    for (const backend of await backends()) {
      start();
      try {
        return await call("begin", backend);
      } catch (error) {
        worker.terminate();
        failure = error;
      }
    }
    throw failure;
  }

  return new Proxy({} as Studio, {
    get: (_, name: keyof Calls) => (name === "begin" ? begin : (...words: unknown[]) => call(name, ...words)),
  });
}

/** The backends to try, the fastest first. */
async function backends(): Promise<Backend[]> {
  const threads = self.crossOriginIsolated ? Math.min(navigator.hardwareConcurrency, 8) : 1;
  const counts = [...new Set([threads, 1])];
  return ((await hasGpu()) ? [true, false] : [false]).flatMap(gpu => counts.map(threads => ({ gpu, threads })));
}

async function hasGpu(): Promise<boolean> {
  if (!("Suspending" in WebAssembly)) return false;
  const adapter = await navigator.gpu?.requestAdapter().catch(() => null);
  return Boolean(adapter && !adapter.info.isFallbackAdapter); // a software adapter is slower than WebAssembly
}
