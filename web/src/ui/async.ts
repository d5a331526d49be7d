/** Asynchronous work in components. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { report } from "./state.ts";

/** Ends early if `signal` aborts. */
export const sleep = (ms: number, signal?: AbortSignal) =>
  new Promise(resolve => (setTimeout(resolve, ms), signal?.addEventListener("abort", resolve)));

/**
 * Runs `work` whenever `inputs` change, one run at a time, so that dragging a slider never piles up requests.
 * The signal aborts when a newer run waits or the component is removed. Errors of the newest run are reported.
 */
export function useLatest(work: (signal: AbortSignal) => Promise<unknown>, inputs: unknown[], delayMs = 0): void {
  const previous = useRef<Promise<unknown>>(Promise.resolve());
  useLayoutEffect(() => {
    const controller = new AbortController(),
      { signal } = controller;
    previous.current = Promise.all([previous.current, delayMs && sleep(delayMs, signal)])
      .then(() => signal.aborted || work(signal))
      .catch(error => signal.aborted || report(error));
    return () => controller.abort();
  }, [JSON.stringify(inputs)]);
}
