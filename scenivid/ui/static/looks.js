// The looks: a strip of cards, each with the frame that is seen, whole, so that no face is cut off.
import { ask, latest, make, part, pause } from "./ask.js";
import { choose, chooseStyle, look, resetBy, sameLook, setStyles, styled } from "./dials.js";
import { previewable } from "./effects.js";
import { openOwn } from "./own.js";
import { now, on } from "./state.js";
import { t } from "./words.js";

const LATER_MS = 300; // the large picture goes first
const SHOWN = 8; // kept looks in the strip; the rest is behind "Adjust"
const MARGIN = 4; // pixels around a card, for the ring of the chosen one
let styles = [];
let cards = [];

/** Facts of the style that is chosen, as /api/styles has them. */
export const style = () => styles.find(({ name }) => name === look().style);

export async function watchLooks() {
  const own = make("button", { type: "button", id: "sv-own-open", onclick: openOwn }, make("span", { class: "sv-plus", "aria-hidden": "true" }, "+"), make("span", {}, t("own")));
  part("#sv-looks").append(own);
  styles = await ask("/api/styles");
  setStyles(styles);
  await drawLooks();
  on(["dials", "clip", "own"], mark);
  on("clip", () => cards.forEach(({ image }) => Object.assign(image, { hidden: true, asked: null })));
  on(["clip", "at", "own", "dials", "models"], paint);
}

/** The cards anew: a look was kept, or forgotten. */
export async function drawLooks() {
  const kept = await ask("/api/looks");
  for (const { element } of cards) element.remove();
  cards = [
    ...styles.map(({ name, about, commercial_use: free }) =>
      new Card(name, free ? about : `${about} (${t("not_commercial")})`, () => chooseStyle(name), () => withEffects(name), () => look().style === name)),
    new Card(t("like_yours"), "", () => chooseStyle("painted"), () => now.clip?.own?.learnt && withEffects("painted"), () => look().style === "painted"),
    ...kept.slice(0, SHOWN).map((one) => new Card(one.name, "", () => choose(one.look), () => one.look, () => sameLook(one.look, look()))),
  ];
  part("#sv-own-open").before(...cards.map((card) => card.element));
  mark();
  paint();
  return kept;
}

/** A style with the effects that it would have if it were chosen now. */
function withEffects(name) {
  const { sky, glow, faces, face_strength, only, mask } = look();
  return { ...styled(name), sky, glow, faces, face_strength, only, mask, ...resetBy(name) };
}

class Card {
  constructor(name, about, take, wanted, chosen) {
    Object.assign(this, { name, wanted, chosen });
    this.input = make("input", { type: "radio", name: "sv-look", "aria-label": name, onchange: take });
    this.image = make("img", { alt: "", hidden: true });
    this.element = make("label", { class: "sv-look", title: about }, this.input, this.image, make("span", {}, name));
  }
}

function mark() {
  const chosen = cards.findLast((card) => card.wanted() && card.chosen()); // a kept look before its style
  for (const card of cards) {
    card.input.checked = card === chosen;
    card.element.hidden = !card.wanted();
  }
  if (!chosen) return;
  // Sideways only: scrollIntoView would also scroll a phone away from the effect that was just tapped.
  const strip = part("#sv-looks");
  const [card, view] = [chosen.element, strip].map((element) => element.getBoundingClientRect());
  strip.scrollLeft += Math.min(0, card.left - view.left - MARGIN) + Math.max(0, card.right - view.right + MARGIN);
}

const paint = latest(async (stale) => {
  await pause(LATER_MS);
  for (const card of cards) {
    if (stale()) return;
    if (card.wanted()) await thumbnail(card.image, card.wanted());
  }
});

/** The frame that is seen, small, with this look. */
export async function thumbnail(image, wanted) {
  const source = now.clip?.source;
  if (!source) return;
  const body = JSON.stringify({ source: source.name, at: source.still ? 0 : now.at, ...previewable(wanted), thumbnail: true });
  if (image.asked === body && !wanted.painted) return;
  const answer = await fetch("/api/stills", { method: "POST", body }).catch(() => null);
  if (!answer?.ok) return;
  const [address, before] = [URL.createObjectURL(await answer.blob()), image.src];
  [image.src, image.asked] = [address, body];
  URL.revokeObjectURL(before);
  image.hidden = false;
}
