// The effects below the video, one tap each: sky, glow, faces, and the part of the frame that is stylized.
import { ask, localError, make, part, pause, post } from "./ask.js";
import { effects, set, styleEffects } from "./dials.js";
import { mended } from "./mend.js";
import { changed, now, on } from "./state.js";
import { bring } from "./upload.js";
import { t } from "./words.js";

const GLOW = 0.5; // for styles that have none of their own
const POLL_MS = 700;
const form = part("#sv-effects");
/** The face models, as /api/models/faces reports them; until that is known, nothing is requested that needs them. */
let models = { state: "unknown" };

const isUpload = (value) => Boolean(value?.startsWith("upload:"));
const needsModels = (look) => effects(look).faces === "anime" || Boolean(look.only);

/** The look without what needs the face models, as long as they are missing: a preview never starts their download. */
export const previewable = (look) => (models.state !== "ready" && needsModels(look) ? { ...look, faces: "keep", only: null } : look);

/** Set an effect; the style's own value is stored as null, so that the next style brings its own. */
const choose = (name, value) => set({ [name]: value === styleEffects()[name] ? null : value });

export async function watchEffects() {
  form.addEventListener("change", ({ target }) => {
    const { name, value, checked } = target;
    if (target.type === "file") upload(target);
    else if (name === "sky") choose("sky", value);
    else if (name === "glow") choose("glow", checked ? styleEffects().glow || GLOW : 0);
    else if (name === "faces") choose("faces", checked ? "anime" : "keep");
    else chooseArea(value || null, null);
  });
  on(["dials", "clip", "styles"], draw);
  draw();
  update(await ask("/api/models/faces").catch(() => ({ state: "missing" })));
}

function chooseArea(only, mask) {
  if (now.clip) now.clip.mask = mask;
  set({ only });
  changed("dials");
}

async function upload(input) {
  const [file] = input.files;
  const { clip } = now;
  input.value = "";
  if (!file) return;
  input.labels[0].setAttribute("aria-busy", "true");
  try {
    if (!file.size) throw localError(t("file_empty"));
    const { name } = await bring(file, () => {}, new AbortController().signal);
    if (input.id === "sv-sky-file") {
      await post("/api/estimate", { sources: [], sky: name }); // refuses what can't be a sky
      set({ sky: name });
    } else if (clip === now.clip) chooseArea(null, name);
    else clip.mask = name;
  } catch (error) {
    mended(part("#sv-wrong"), error);
  }
  input.labels[0].removeAttribute("aria-busy");
}

function draw() {
  const { sky, glow, faces, only } = effects();
  const mask = now.clip?.mask;
  for (const input of form.elements.sky) input.checked = input.value === sky;
  for (const input of form.elements.only) input.checked = !mask && input.value === (only ?? "");
  form.elements.glow.checked = glow > 0;
  form.elements.faces.checked = faces === "anime";
  nameFile(part("#sv-sky-file"), isUpload(sky) && sky, "sky_file");
  nameFile(part("#sv-mask-file"), mask, "mask_file");
  const wanted = Boolean(now.clip) && needsModels(effects());
  if (wanted && models.state === "missing") download();
  drawModels(wanted);
}

/** The label of a file input is the name of the file in use. */
async function nameFile(input, name, otherwise) {
  const [label] = input.labels;
  if (label.dataset.upload === (name || "")) return;
  label.dataset.upload = name || "";
  const source = name && (await ask(`/api/sources?source=${name}`).catch((error) => error));
  if (label.dataset.upload !== (name || "")) return;
  label.textContent = source?.title ?? t(otherwise);
  label.toggleAttribute("data-chosen", Boolean(source?.title));
  if (source?.status !== 404) return;
  if (input.id === "sv-sky-file") set({ sky: null }); // the server removes unused uploads after a day
  else chooseArea(effects().only, null);
}

async function download() {
  const failed = (error) => ({ state: "failed", error: error.message });
  models = { state: "downloading" };
  drawModels(true);
  update(await post("/api/models/faces").catch(failed));
}

async function update(status) {
  models = status;
  draw();
  if (status.state === "ready") changed("models");
  if (status.state !== "downloading") return;
  await pause(POLL_MS);
  update(await ask("/api/models/faces").catch((error) => ({ state: "failed", error: error.message })));
}

function drawModels(wanted) {
  const box = part("#sv-models");
  const state = wanted && ["downloading", "failed"].includes(models.state) ? models.state : "";
  if (box.dataset.state === state) return;
  box.dataset.state = state;
  box.className = state === "failed" ? "sv-alert" : "sv-notice";
  const button = (text, onclick) => make("button", { type: "button", class: "sv-plain", onclick }, text);
  box.replaceChildren(...{
    "": () => [],
    downloading: () => [make("progress", { "aria-label": t("progress") }), t("models_downloading")],
    failed: () => [make("span", {}, t("error_models")), button(t("again"), download), button(t("offer_faces"), () => set({ faces: "keep", only: null })),
      make("details", {}, make("summary", {}, t("details")), make("span", { lang: "en" }, models.error))],
  }[state]());
}
