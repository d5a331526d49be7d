/** The network, by ONNX Runtime: on WebGPU where the browser has it, else in WebAssembly. */
import type * as Runtime from "onnxruntime-web";
import type { Planes } from "./compositor.ts";
import { unpacked } from "./packed.ts";

/** Milliseconds after which threads that don't start count as a failure. */
const THREADS_TIMEOUT_MS = 60_000;

export interface Backend {
  gpu: boolean;
  /** Threads of WebAssembly; more than one only where the page is cross-origin isolated. */
  threads: number;
}

/** Calls must not overlap: on WebGPU the runtime suspends inside `run` without a lock, and never resumes. */
export class Painter {
  /** Where it runs, for people. */
  readonly where: string;
  private readonly runtime: typeof Runtime;
  private readonly provider: string;
  private readonly sessions = new Map<string, Promise<Runtime.InferenceSession>>();

  private constructor(runtime: typeof Runtime, provider: string) {
    [this.runtime, this.provider] = [runtime, provider];
    const { numThreads } = runtime.env.wasm;
    this.where = provider === "webgpu" ? "WebGPU" : `WebAssembly, ${numThreads} thread${numThreads === 1 ? "" : "s"}`;
  }

  static async open({ gpu, threads }: Backend): Promise<Painter> {
    const name = gpu ? "runtime-gpu" : "runtime", binary = await unpacked(`${name}.wasm.gz`);
    const runtime: typeof Runtime = gpu ? await import("onnxruntime-web/jspi") : await import("onnxruntime-web/wasm");
    runtime.env.wasm.numThreads = threads;
    if (threads > 1) runtime.env.wasm.initTimeout = THREADS_TIMEOUT_MS;
    runtime.env.wasm.wasmPaths = { mjs: new URL(`${name}.mjs`, self.location.href).href };
    runtime.env.wasm.wasmBinary = binary;
    runtime.env.logLevel = "error";
    return new Painter(runtime, gpu ? "webgpu" : "wasm");
  }

  /** What a style makes of a picture. */
  async paint(style: string, { values, width, height }: Planes): Promise<Planes> {
    const session = await this.session(style);
    const feeds: Record<string, Runtime.Tensor> = { image: new this.runtime.Tensor("float32", values, [1, 3, height, width]) };
    const { styled } = await session.run(feeds);
    const painted = (await styled.getData()) as Float32Array;
    const [, channels, down, across] = styled.dims;
    styled.dispose();
    return { values: painted, channels, width: across, height: down };
  }

  private session(style: string): Promise<Runtime.InferenceSession> {
    let opened = this.sessions.get(style);
    if (!opened) {
      opened = unpacked(`styles/${style}.onnx.gz`).then(network =>
        this.runtime.InferenceSession.create(network, { executionProviders: [this.provider], logSeverityLevel: 3 }));
      opened.catch(() => this.sessions.delete(style)); // so that it can be tried again
      this.sessions.set(style, opened);
    }
    return opened;
  }
}
