/** WebGL 2 as a row of passes: each draws one picture from others. */
import { Trouble } from "../trouble.ts";

const CORNERS = `#version 300 es
void main() { gl_Position = vec4(vec2[](vec2(-1, -1), vec2(3, -1), vec2(-1, 3))[gl_VertexID], 0, 1); }`;

export interface Texture {
  handle: WebGLTexture;
  width: number;
  height: number;
  /** TEXTURE_2D, or what has layers. */
  kind: number;
}

export type Value = number | [number, number] | [number, number, number] | Texture;

export type Pass = (into: Texture[] | null, values: Record<string, Value>) => void;

/** What runs WebGL 2 here. */
export type Renderer = "gpu" | "software" | "none";

export function findRenderer(): Renderer {
  try {
    const { gl } = new Graphics(),
      debug = gl.getExtension("WEBGL_debug_renderer_info");
    const name = String(gl.getParameter(debug?.UNMASKED_RENDERER_WEBGL ?? gl.RENDERER));
    gl.getExtension("WEBGL_lose_context")?.loseContext();
    return /swiftshader|llvmpipe|softpipe|software|basic render/i.test(name) ? "software" : "gpu";
  } catch {
    return "none";
  }
}

export class Graphics {
  readonly canvas: OffscreenCanvas;
  readonly gl: WebGL2RenderingContext;

  /** @throws Error where there is no WebGL 2 that draws into numbers of 16 bits */
  constructor() {
    this.canvas = new OffscreenCanvas(16, 16);
    const gl = this.canvas.getContext("webgl2", {
      alpha: false,
      antialias: false,
      depth: false,
      preserveDrawingBuffer: true,
    });
    if (!gl || !(gl.getExtension("EXT_color_buffer_float") || gl.getExtension("EXT_color_buffer_half_float")))
      throw new Error("WebGL 2 isn't there");
    this.gl = gl;
    gl.pixelStorei(gl.UNPACK_ALIGNMENT, 1);
  }

  /** Browsers drop a context when the GPU is reset or runs out of memory; it then draws nothing, without an error. */
  get lost(): boolean {
    return this.gl.isContextLost();
  }

  /** @throws Trouble if the context is lost */
  check(): void {
    if (this.lost) throw new Trouble("graphicsReset");
  }

  /** An empty texture, sampled linearly unless its numbers have 32 bits. */
  texture(
    width: number,
    height: number,
    format: number = this.gl.RGBA16F,
    layers = 0,
    kind: number = layers ? this.gl.TEXTURE_2D_ARRAY : this.gl.TEXTURE_2D,
  ): Texture {
    const { gl } = this,
      handle = gl.createTexture();
    const smooth = format === gl.RGBA16F || format === gl.RGBA8 || format === gl.RGB8 ? gl.LINEAR : gl.NEAREST;
    gl.bindTexture(kind, handle);
    for (const [name, value] of [
      [gl.TEXTURE_MIN_FILTER, smooth],
      [gl.TEXTURE_MAG_FILTER, smooth],
      [gl.TEXTURE_WRAP_S, gl.CLAMP_TO_EDGE],
      [gl.TEXTURE_WRAP_T, gl.CLAMP_TO_EDGE],
      [gl.TEXTURE_WRAP_R, gl.CLAMP_TO_EDGE],
    ])
      gl.texParameteri(kind, name, value);
    if (layers) gl.texStorage3D(kind, 1, format, width, height, layers);
    else gl.texStorage2D(kind, 1, format, width, height);
    return { handle, width, height, kind };
  }

  forget(...textures: Texture[]): void {
    for (const { handle } of textures) this.gl.deleteTexture(handle);
  }

  /** Compile a fragment shader; its uniforms are named when it is drawn. */
  pass(source: string): Pass {
    const { gl } = this,
      program = gl.createProgram()!;
    for (const [kind, text] of [
      [gl.VERTEX_SHADER, CORNERS],
      [gl.FRAGMENT_SHADER, source],
    ] as const) {
      const shader = gl.createShader(kind)!;
      gl.shaderSource(shader, text);
      gl.compileShader(shader);
      gl.attachShader(program, shader);
      if (!gl.getShaderParameter(shader, gl.COMPILE_STATUS) && !gl.isContextLost())
        throw new Error(gl.getShaderInfoLog(shader) ?? "a shader");
    }
    gl.linkProgram(program);
    const frame = gl.createFramebuffer();
    return (into, values) => {
      gl.useProgram(program);
      gl.bindFramebuffer(gl.FRAMEBUFFER, into && frame);
      into?.forEach(({ handle }, at) =>
        gl.framebufferTexture2D(gl.FRAMEBUFFER, gl.COLOR_ATTACHMENT0 + at, gl.TEXTURE_2D, handle, 0),
      );
      if (into) gl.drawBuffers(into.map((_, at) => gl.COLOR_ATTACHMENT0 + at));
      const { width, height } = into ? into[0] : this.canvas;
      gl.viewport(0, 0, width, height);
      gl.uniform2f(gl.getUniformLocation(program, "size"), width, height);
      let unit = 0;
      for (const [name, value] of Object.entries(values)) {
        const place = gl.getUniformLocation(program, name);
        if (typeof value === "number") gl.uniform1f(place, value);
        else if (Array.isArray(value)) value.length === 2 ? gl.uniform2fv(place, value) : gl.uniform3fv(place, value);
        else {
          gl.activeTexture(gl.TEXTURE0 + unit);
          gl.bindTexture(value.kind, value.handle);
          gl.uniform1i(place, unit++);
        }
      }
      gl.drawArrays(gl.TRIANGLES, 0, 3);
    };
  }

  /** The pixels of a texture of bytes, 4 for each, from the first row on. */
  read(texture: Texture): Uint8Array {
    const { gl } = this,
      frame = gl.createFramebuffer(),
      pixels = new Uint8Array(4 * texture.width * texture.height);
    gl.bindFramebuffer(gl.FRAMEBUFFER, frame);
    gl.framebufferTexture2D(gl.FRAMEBUFFER, gl.COLOR_ATTACHMENT0, gl.TEXTURE_2D, texture.handle, 0);
    gl.readPixels(0, 0, texture.width, texture.height, gl.RGBA, gl.UNSIGNED_BYTE, pixels);
    gl.deleteFramebuffer(frame);
    this.check();
    return pixels;
  }
}
