/** The network, by ONNX Runtime: on WebGPU where the browser has it, else in WebAssembly. */
import type * as Runtime from "onnxruntime-web";
import { unpacked } from "./packed.ts";
import type { Size, Style } from "./styles.ts";

/** Milliseconds after which threads that don't start count as a failure. */
const THREADS_TIMEOUT_MS = 60_000;

export interface Device {
  gpu: boolean;
  /** Threads of WebAssembly; more than one only where the page is cross-origin isolated. */
  threads: number;
}

/** An image as the network returns it, padded to a multiple of `Style.multiple`. */
export interface Planes extends Size {
  /** [channels, height, width], in [0, 1]. */
  values: Float32Array;
  channels: number;
}

export class Model {
  /** Where it runs, for people. */
  readonly where: string;
  private readonly runtime: typeof Runtime;
  private readonly provider: string;
  private readonly sessions = new Map<string, Runtime.InferenceSession>();
  /** Calls must not overlap: on WebGPU the runtime suspends inside `run` without a lock, and never resumes. */
  private queue: Promise<unknown> = Promise.resolve();

  private constructor(runtime: typeof Runtime, provider: string) {
    [this.runtime, this.provider] = [runtime, provider];
    const { numThreads } = runtime.env.wasm;
    this.where = provider === "webgpu" ? "WebGPU" : `WebAssembly, ${numThreads} thread${numThreads === 1 ? "" : "s"}`;
  }

  static async open({ gpu, threads }: Device): Promise<Model> {
    const name = gpu ? "runtime-gpu" : "runtime",
      binary = await unpacked(`${name}.wasm.gz`);
    const runtime: typeof Runtime = gpu ? await import("onnxruntime-web/jspi") : await import("onnxruntime-web/wasm");
    runtime.env.wasm.numThreads = threads;
    if (threads > 1) runtime.env.wasm.initTimeout = THREADS_TIMEOUT_MS;
    runtime.env.wasm.wasmPaths = { mjs: new URL(`${name}.mjs`, self.location.href).href };
    runtime.env.wasm.wasmBinary = binary;
    runtime.env.logLevel = "error";
    return new Model(runtime, gpu ? "webgpu" : "wasm");
  }

  /** Use this network for the style of that name, instead of one from the server. */
  add(name: string, onnx: ArrayBuffer): Promise<unknown> {
    return this.inTurn(() => this.load(name, onnx));
  }

  /** Stylize RGBA bytes. `ms` is the time that inference took, without waiting or loading. */
  run({ name, multiple }: Style, rgba: Uint8Array, size: Size): Promise<Planes & { ms: number }> {
    return this.inTurn(async () => {
      const session = this.sessions.get(name) ?? (await this.load(name, await unpacked(`styles/${name}.onnx.gz`)));
      const start = performance.now(),
        { values, width, height } = toPlanes(rgba, size, multiple);
      const { styled } = await session.run({
        image: new this.runtime.Tensor("float32", values, [1, 3, height, width]),
      });
      const result = (await styled.getData()) as Float32Array,
        [, channels, down, across] = styled.dims;
      styled.dispose();
      return { values: result, channels, width: across, height: down, ms: performance.now() - start };
    });
  }

  private async load(name: string, onnx: ArrayBuffer): Promise<Runtime.InferenceSession> {
    const session = await this.runtime.InferenceSession.create(onnx, {
      executionProviders: [this.provider],
      logSeverityLevel: 3,
    });
    await this.sessions.get(name)?.release();
    this.sessions.set(name, session);
    return session;
  }

  private inTurn<Result>(call: () => Promise<Result>): Promise<Result> {
    const turn = this.queue.then(call);
    this.queue = turn.catch(() => {});
    return turn;
  }
}

/** RGBA bytes as planes, padded by reflection. */
function toPlanes(rgba: Uint8Array, image: Size, multiple: number): Planes {
  const width = multiple * Math.ceil(image.width / multiple),
    height = multiple * Math.ceil(image.height / multiple);
  const size = width * height,
    values = new Float32Array(3 * size);
  for (let y = 0, at = 0; y < height; y++) {
    const row = image.width * reflected(y, image.height);
    for (let x = 0; x < width; x++, at++) {
      const from = 4 * (row + reflected(x, image.width));
      values[at] = rgba[from] / 255;
      values[at + size] = rgba[from + 1] / 255;
      values[at + 2 * size] = rgba[from + 2] / 255;
    }
  }
  return { values, channels: 3, width, height };
}

function reflected(at: number, length: number): number {
  return at < length ? at : Math.max(0, 2 * (length - 1) - at);
}
