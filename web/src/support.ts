/** What a browser lacks, and which one has it. */

const HAVE_IT = "Use Chrome, Edge, Safari 17 or later, or Firefox on a computer.";

/** Why nothing can be painted here; null where all is well. */
export function lacking(): string | null {
  if (!("DecompressionStream" in window) || !("OffscreenCanvas" in window) || typeof WebAssembly !== "object")
    return `This browser is too old for this app. ${HAVE_IT}`;
  if (!new OffscreenCanvas(1, 1).getContext("webgl2")) return `This browser lacks WebGL 2, or it is disabled. ${HAVE_IT}`;
  return null;
}

/** Why no film can be made here, while pictures can. */
export function lackingForFilms(): string | null {
  if ("VideoEncoder" in window && "VideoDecoder" in window) return null;
  if (!isSecureContext) return "Videos require an https:// address. Images work here.";
  return `This browser lacks WebCodecs, so it can stylize images but not videos. ${HAVE_IT}`;
}

/** What to say of an error of the browser's. */
export function said(error: { message: string; kind?: string }): string {
  if (error.kind === "Trouble") return error.message;
  if (error.kind === "QuotaExceededError") return "This device has no storage space left for the video. Free some space, or choose a shorter range.";
  if (/memory|allocation/i.test(error.message)) return "This device is out of memory. Close other tabs, or choose a smaller video.";
  if (/fetch|load/i.test(error.message)) return "The model could not be downloaded. Check your connection, then try again or reload the page.";
  return `An error occurred: ${error.message}`;
}
