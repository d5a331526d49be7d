/** The page: a source is chosen, seen in each look, and made into a film or a picture. */
import { Camera } from "./camera.ts";
import { draw, element, hideAfter, showAfter, showBefore, wipeTo } from "./stage.ts";
import { openStudio, type Failure } from "./studio.ts";
import { lacking, lackingForFilms, said } from "./support.ts";
import { isolate, keepOffline, loadSize } from "./offline.ts";
import type { Look, Progress, Source } from "./worker.ts";

type State = "start" | "source" | "camera" | "running" | "done";

/** Seconds that "from here" takes. */
const SOME_S = 10;
/** Shorter side, in pixels, of the pictures that show the looks. */
const THUMB_PX = 240;
const NAMES = ["aozora", "cel", "gouache"];

const looks = element("looks"), trouble = element("trouble"), hint = element("hint"), busy = element("busy");
const at = element<HTMLInputElement>("at"), strength = element<HTMLInputElement>("strength"), file = element<HTMLInputElement>("file");
const go = element<HTMLButtonElement>("go"), save = element<HTMLAnchorElement>("save"), result = element<HTMLVideoElement>("result");
const studio = openStudio(progressed), camera = new Camera();

let source: Source | null = null;
let name = "clip";
/** Milliseconds that a frame took to paint. */
let pace = 0;
let opened: Promise<void> | null = null;
let began = 0;
let made: File | null = null, saved = true;

const state = (): State => document.body.dataset.state as State;
const look = (): Look => ({ style: chosen(), strength: Number(strength.value), alone: location.search === "?alone" });
const chosen = () => looks.querySelector<HTMLInputElement>(":checked")!.value;
const thumb = (style: string) => looks.querySelector<HTMLCanvasElement>(`canvas[data-style=${style}]`)!;

function enter(next: State): void {
  document.body.dataset.state = next;
  const film = source?.kind === "film";
  element("again").hidden = next === "start" || next === "running";
  element("welcome").hidden = next !== "start";
  element("time").hidden = next !== "source" || !film;
  element("dial").hidden = next !== "source" && next !== "camera";
  element("parts").hidden = next !== "source" || !film || (source as { duration: number }).duration <= SOME_S + 2;
  looks.hidden = next === "running" || next === "done";
  result.hidden = next !== "done" || !film;
  element("camera").hidden = next !== "camera";
  if (next !== "done") result.removeAttribute("src");
  if (next !== "camera") camera.close();
  trouble.hidden = true;
  const warning = next === "camera" && !camera.hasAudio ? "No microphone is available, so recordings have no audio." : source?.kind === "film" && source.warning;
  Object.assign(element("warning"), { hidden: !warning, textContent: warning || "" });
  say();
}

/** The line below the button. */
function say(): void {
  const now = state();
  if (now === "running") hint.textContent = "Keep this page open.";
  else if (now === "start") hint.textContent = loadSize();
  else if (now === "source" && source?.kind === "film" && pace) {
    const { start, end } = part() ?? { start: 0, end: source.duration };
    hint.textContent = `About ${spoken(((end - start) * source.rate * pace) / 1000)} for ${spoken(end - start)} of video`;
  } else hint.textContent = "";
}

function wrong(error: unknown): void {
  trouble.textContent = said(error as Failure);
  trouble.hidden = false;
  trouble.scrollIntoView({ block: "nearest" });
}

/** The painter is loaded when it is first needed. */
function ready(): Promise<void> {
  opened ??= studio.begin().then(
    ({ where }) => {
      document.body.dataset.where = where;
      void keepOffline();
    },
    error => {
      opened = null;
      throw error;
    });
  return opened;
}

async function open(chosenFile: File): Promise<void> {
  try {
    if (!chosenFile.type.startsWith("image/")) {
      const lacks = lackingForFilms();
      if (lacks) throw Object.assign(new Error(lacks), { kind: "Trouble" });
    }
    wait("Opening…");
    await ready();
    source = await studio.open(chosenFile);
    name = chosenFile.name.replace(/\.[^.]*$/, "");
    at.value = "0";
    at.max = String(source.kind === "film" ? Math.max(0, source.duration - 1 / source.rate) : 0);
    go.textContent = source.kind === "film" ? "Stylize video" : "Stylize image";
    enter("source");
    wipeTo(0.5);
    for (const style of NAMES) thumb(style).width = 4;
    await see(true);
  } catch (error) {
    wait(null);
    wrong(error);
  }
}

let seeing = false, stale = false, fresh = false, seen = "";

/** Show the frame at the chosen time, before and after; only the newest wish is followed. */
async function see(moved: boolean): Promise<void> {
  fresh ||= moved;
  stale = true;
  if (seeing) return;
  seeing = true;
  try {
    while (stale && state() === "source") {
      stale = false;
      const time = Number(at.value), wished = look(), another = fresh, all = another || wished.style !== seen;
      fresh = false;
      if (another) {
        hideAfter();
        const before = await studio.source(time);
        showBefore(before);
        await thumbs(before);
      }
      if (all) wait("Stylizing…");
      const start = performance.now();
      const after = await studio.paint(time, wished);
      if (all) pace = performance.now() - start;
      seen = wished.style;
      if (!fresh) showAfter(after);
      after.close();
      say();
    }
  } catch (error) {
    wrong(error);
  } finally {
    seeing = false;
    wait(null);
  }
}

/** The frame in each look, small. */
async function thumbs(before: ImageBitmap): Promise<void> {
  const scale = Math.min(1, THUMB_PX / Math.min(before.width, before.height));
  const size = { resizeWidth: Math.round(before.width * scale), resizeHeight: Math.round(before.height * scale), resizeQuality: "high" as const };
  for (const style of NAMES) {
    if (stale) return;
    const painted = await studio.live(await createImageBitmap(before, size), { style, strength: 1 });
    draw(thumb(style), painted);
    if (style === chosen()) showAfter(painted);
    painted.close();
  }
}

function part(): { start: number; end: number } | null {
  if (source?.kind !== "film" || element("parts").hidden || element("parts").querySelector<HTMLInputElement>("[value=all]")!.checked) return null;
  const start = Math.min(Number(at.value), source.duration - SOME_S);
  return { start, end: start + SOME_S };
}

async function make(): Promise<void> {
  const wished = part(), kind = source!.kind;
  enter("running");
  element("cancel").hidden = kind === "picture";
  began = performance.now();
  progress(0, 0);
  const awake = navigator.wakeLock?.request("screen").catch(() => null);
  try {
    const type = kind === "film" ? "video/mp4" : "image/png", ending = kind === "film" ? "mp4" : "png";
    const blob = kind === "film" ? await studio.convert(look(), wished) : await studio.save(look());
    made = new File([blob], `${name}-${chosen()}.${ending}`, { type });
    saved = false;
    if (save.href) URL.revokeObjectURL(save.href);
    save.href = URL.createObjectURL(made);
    save.download = made.name;
    save.textContent = kind === "film" ? "Save video" : "Save image";
    element("send").hidden = !navigator.canShare?.({ files: [made] });
    enter("done");
    if (kind === "film") {
      result.src = save.href;
      await result.play().catch(() => {});
    }
    hint.textContent = `${made.name}, ${Math.max(0.1, made.size / 1e6).toFixed(1)} MB`;
  } catch (error) {
    enter("source");
    if (!["AbortError", "ConversionCanceledError"].includes((error as Failure).kind)) wrong(error);
  } finally {
    await (await awake)?.release();
  }
}

function progressed({ share, picture }: Progress): void {
  if (picture) {
    showAfter(picture);
    picture.close();
  }
  if (state() === "running") progress(share, performance.now() - began);
}

function progress(share: number, spent: number): void {
  element<HTMLProgressElement>("progress").value = share;
  const left = share > 0.02 && spent > 3000 ? `, ${spoken((spent * (1 - share)) / share / 1000)} left` : "";
  element("left").textContent = `${Math.floor(100 * share)} %${left}`;
}

async function openCamera(): Promise<void> {
  try {
    wait("Opening…");
    await ready();
    await camera.open();
    source = null;
    enter("camera");
    wait(null);
    hideAfter();
    await camera.live(studio, look);
  } catch (error) {
    wait(null);
    const { name } = error as DOMException;
    const text = name === "NotAllowedError" ? "Camera access is blocked. Allow it in the browser's settings for this site." : name === "NotFoundError" ? "No camera was found." : null;
    wrong(text ? { message: text, kind: "Trouble" } : error);
  }
}

function wait(text: string | null): void {
  busy.hidden = text === null;
  busy.textContent = text;
}

function clock(seconds: number): string {
  return `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;
}

function spoken(seconds: number): string {
  if (seconds < 55) return `${seconds < 10 ? Math.ceil(seconds) : 5 * Math.ceil(seconds / 5)} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
}

/** The example: pictures that were painted when the page was built. */
async function start(): Promise<void> {
  const load = async (which: string) => {
    const image = new Image();
    image.src = `sample/${which}.webp`;
    await image.decode();
    return image;
  };
  for (const style of NAMES) load(style).then(image => {
    if (state() !== "start") return;
    draw(thumb(style), image);
    if (style === chosen()) showAfter(image);
  }, () => {});
  showBefore(await load("source"));
}

looks.append(...NAMES.map((style, index) => {
  const label = document.createElement("label");
  label.innerHTML = `<input type="radio" name="look" value="${style}"${index ? "" : " checked"}><canvas data-style="${style}" width="4" height="3"></canvas>${style}`;
  return label;
}));
looks.addEventListener("change", () => {
  if (state() === "start") void start();
  else void see(false);
});
file.addEventListener("change", () => {
  if (file.files?.[0]) void open(file.files[0]);
  file.value = "";
});
at.addEventListener("input", () => {
  element("clock").textContent = clock(Number(at.value));
  void see(true);
});
strength.addEventListener("input", () => void see(false));
element("parts").addEventListener("change", say);
go.addEventListener("click", () => void make());
element("cancel").addEventListener("click", () => void studio.cancel());
element("sample").addEventListener("click", async () => {
  const answer = await fetch("sample/clip.mp4").catch(() => null);
  if (answer?.ok) await open(new File([await answer.blob()], "clip.mp4", { type: "video/mp4" }));
});
const left = () => (saved ||= confirm("The result has not been saved. Discard it?"));
element("again").addEventListener("click", () => {
  if (!left()) return;
  source = null;
  enter("start");
  void start();
});
element("back").addEventListener("click", () => {
  if (!left()) return;
  enter("source");
  void see(true);
});
save.addEventListener("click", () => (saved = true));
element("send").addEventListener("click", async () => {
  await navigator.share({ files: [made!] }).then(() => (saved = true), () => {});
});
element("film-it").addEventListener("click", () => void openCamera());
element("turn").addEventListener("click", () => void camera.turn().then(() => camera.live(studio, look), wrong));
element("shutter").addEventListener("click", async () => open(await camera.photo()));
element("record").addEventListener("click", async ({ currentTarget }) => {
  const button = currentTarget as HTMLButtonElement;
  const file = camera.filming ? await camera.filmed() : camera.film();
  button.setAttribute("aria-pressed", String(camera.filming));
  button.textContent = camera.filming ? "Stop" : "Record";
  if (file) await open(file);
});
window.addEventListener("dragover", event => event.preventDefault());
window.addEventListener("drop", event => {
  event.preventDefault();
  if (event.dataTransfer?.files[0] && state() !== "running") void open(event.dataTransfer.files[0]);
});
window.addEventListener("beforeunload", event => {
  if (state() === "running" || !saved) event.preventDefault();
});

enter("start");
const lacks = lacking();
if (lacks) wrong({ message: lacks, kind: "Trouble" });
void start();
void isolate(() => state() === "start");
