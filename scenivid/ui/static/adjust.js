// "Adjust": everything but the look, in words and small pictures of this frame.
import { ask, latest, make, part, pause, post, timecode } from "./ask.js";
import { called, choose, choosePart, dials, effects, look, rest, set, USUAL } from "./dials.js";
import { drawLooks, style, thumbnail } from "./looks.js";
import { mended } from "./mend.js";
import { rate } from "./preview.js";
import { position } from "./stage.js";
import { changed, moment, now, on } from "./state.js";
import { t } from "./words.js";

/** The word for a value: the last one whose limit it reaches. */
const WORDS = {
  strength: [[0, "as_filmed"], [0.05, "strength_hint"], [0.35, "strength_half"], [0.75, "strength_strong"], [1, "strength_full"]],
  ink: [[0, "lines_none"], [0.05, "lines_fine"], [0.4, "lines_clear"], [0.75, "lines_bold"], [1, "lines_black"]],
  consistency: [[0, "each_alone"], [0.05, "steady_lively"], [0.5, "steady_calm"], [0.9, "steady_most"]],
};
const SHARES = Object.keys(WORDS);
const box = part("#sv-adjust");

export function watchAdjust() {
  const form = part("#sv-dials");
  form.addEventListener("submit", (event) => event.preventDefault());
  form.addEventListener("reset", () => setTimeout(() => set({ ...USUAL, start: dials.start, duration: dials.duration })));
  form.addEventListener("input", ({ target: { name, type, value, checked } }) =>
    set({ [name]: type === "range" ? Number(value) : type === "checkbox" ? checked : value }));
  part("#sv-parts").addEventListener("change", ({ target: { name, value } }) => set({ [name]: value }));
  part("#sv-copy").addEventListener("click", () => copy(part("#sv-copy"), part("#sv-command code").textContent));
  part("#sv-adjust-close").addEventListener("click", () => open("#sv-adjust", false));
  for (const panel of ["#sv-adjust", "#sv-own"]) part(panel).addEventListener("keydown", (event) => event.key === "Escape" && open(panel, false));
  part("#sv-keep").addEventListener("click", async () => {
    await post("/api/looks", { source: now.clip.source.name, at: now.at, name: called(look()), ...look() }).catch((error) => mended(part("#sv-wrong"), error));
    drawKept(await drawLooks());
  });
  watchPart();
  on(["dials", "part", "clip", "adjust", "styles"], draw);
  on(["at", "dials", "clip", "adjust", "models"], paint);
  on(["dials", "part", "clip", "adjust"], command);
  on("against", mark);
  ask("/api/looks").then(drawKept);
  draw();
}

/** Open a panel, or close it; the other one closes. */
export function open(panel, on = true) {
  for (const one of ["#sv-adjust", "#sv-own"]) part(one).hidden = !(on && one === panel);
  part("#sv-app").toggleAttribute("data-panel", on);
  changed("adjust");
  part(on ? `${panel} h2` : panel === "#sv-own" ? "#sv-own-open" : "#sv-adjust-open")?.focus();
}

function draw() {
  const form = part("#sv-dials");
  for (const name of SHARES) {
    const own = name === "ink" && dials.ink === null; // the slider begins where the style is
    const value = own ? (style()?.lines ?? 0.3) : dials[name];
    const slider = form.elements[name];
    slider.value = value;
    slider.style.setProperty("--to", `${100 * value}%`);
    const word = t(WORDS[name].findLast(([limit]) => value >= limit)[1]);
    slider.nextSibling && slider.setAttribute("aria-valuetext", word);
    slider.closest(".sv-dial").querySelector("output").textContent = own ? `${word} · ${t("as_made")}` : word;
  }
  const { glow, faces, face_strength } = effects();
  for (const [name, value] of [["glow", glow], ["face_strength", face_strength ?? 1]]) {
    const slider = form.elements[name];
    slider.value = value;
    slider.style.setProperty("--to", `${100 * value}%`);
    slider.closest(".sv-dial").querySelector("output").textContent = `${Math.round(100 * value)} %`;
  }
  part("#sv-faces").hidden = faces !== "anime";
  for (const one of form.elements.paint) one.checked = one.value === String(dials.paint);
  const source = now.clip?.source;
  part("#sv-hdr-label").hidden = !source?.hdr;
  form.elements.hdr.checked = dials.hdr;
  part("#sv-steady").hidden = part("#sv-part").hidden = Boolean(source?.still);
  part("#sv-keep").disabled = !source || Boolean(look().painted);
  const { format, picture } = part("#sv-parts").elements;
  [format.value, picture.value] = [dials.format, dials.picture];
  [format.hidden, picture.hidden] = [Boolean(source?.still), !source?.still];
  const { start, duration } = rest(false);
  const time = (seconds) => timecode(seconds, rate());
  part("#sv-part span").textContent = start || duration ? t("from_to", { from: time(start ?? 0), to: duration ? time((start ?? 0) + duration) : t("the_end") }) : t("all_of_it");
  part("#sv-all-of-it").hidden = !start && !duration;
}

/** The ends of each dial, on this frame. */
const paint = latest(async (stale) => {
  await pause(500);
  for (const image of box.hidden ? [] : box.querySelectorAll(".sv-dial:not([hidden]) img[data-dial]")) {
    if (stale()) return;
    await thumbnail(image, { ...look(), [image.dataset.dial]: Number(image.dataset.value) });
  }
});

function watchPart() {
  const seen = position;
  part("#sv-start").addEventListener("click", () => {
    const { start, duration } = rest(false);
    const end = duration ? (start ?? 0) + duration : 0;
    choosePart(seen(), end > seen() ? end - seen() : null);
  });
  part("#sv-end").addEventListener("click", () => {
    const start = rest(false).start ?? 0;
    const from = start <= seen() ? start : 0;
    choosePart(from, moment(Math.round(seen() * rate()) + 1, rate()) - from); // the frame that is seen is the last one
  });
  part("#sv-all-of-it").addEventListener("click", () => choosePart(null, null));
}

/** Looks that are kept: held against the one at hand, handed on, forgotten. */
function drawKept(looks) {
  part("#sv-kept").replaceChildren(...looks.map((kept) => {
    const button = (text, does, more = {}) => make("button", { type: "button", class: "sv-plain", "aria-label": `${text}: ${kept.name}`, onclick: does, ...more }, text);
    const command = button(t("command"), () => copy(command, kept.command), { title: kept.command });
    return make("li", {},
      make("button", { type: "button", class: "sv-take", onclick: () => choose(kept.look) }, make("img", { src: kept.picture, alt: "" }), make("span", {}, kept.name)),
      button(t("compare"), () => {
        now.against = now.against?.id === kept.id ? null : kept;
        changed("against");
      }, { "data-against": kept.id }),
      command, make("a", { class: "sv-plain", href: kept.file, download: true, "aria-label": `${t("file")}: ${kept.name}` }, t("file")),
      button(t("forget"), async () => {
        await ask(`/api/looks/${kept.id}`, { method: "DELETE" });
        if (now.against?.id === kept.id) (now.against = null), changed("against");
        drawKept(await drawLooks());
        part("#sv-keep").focus();
      }));
  }));
  mark();
}

const mark = () => part("#sv-kept").querySelectorAll("[data-against]").forEach((one) => one.setAttribute("aria-pressed", String(one.dataset.against === now.against?.id)));

/** The same in a terminal. */
const command = latest(async () => {
  const source = now.clip?.source;
  if (!source || box.hidden) return;
  const answer = await post("/api/command", { source: source.name, ...look(), ...rest(source.still) }).catch((error) => ({ command: error.message }));
  part("#sv-command code").textContent = answer.command;
});

/** Copy, also where browsers allow it only by hand: on pages without TLS. */
export async function copy(button, text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    const field = make("textarea", { class: "sv-hidden" });
    field.value = text;
    (button.closest("dialog") ?? document.body).append(field);
    field.select();
    document.execCommand("copy");
    field.remove();
  }
  const before = button.textContent;
  button.textContent = t("copied");
  setTimeout(() => (button.textContent = before), 1200);
}
