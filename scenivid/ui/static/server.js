// What the server offers: folders of its own, a link for each user, and an address for phones.
import { ask, make, part, post, size } from "./ask.js";
import { copy } from "./adjust.js";
import { on } from "./state.js";
import { names } from "./tray.js";
import { t } from "./words.js";

const WORTH = 1e6; // bytes from which on they are spoken of

/** {folders, link, phone}, as /api/here says it. */
export const server = ask("/api/here").catch(() => ({ folders: [] }));

export async function watchServer() {
  part("#sv-phone").addEventListener("click", phone);
  watchDisk();
  const { folders, link } = await server;
  const own = part("#sv-me");
  own.hidden = !link;
  own.addEventListener("click", () => copy(own, location.origin + link));
  part("#sv-path").hidden = !folders.length;
  part("#sv-path-name").placeholder = folders.length ? `${folders[0]}/clip.mp4` : "";
}

/** "Open on your phone": its camera reads the address. */
async function phone() {
  const box = part("#sv-phone-box");
  const { phone } = await server;
  const text = phone ?? "scenivid ui --phone";
  const button = make("button", { type: "button", class: "sv-button", onclick: () => copy(button, text) }, t("copy"));
  box.replaceChildren(make("h2", { id: "sv-phone-title" }, t("phone_title")), make("p", {}, phone ? t("phone_scan") : t("phone_how")),
    ...(phone?.startsWith("https:") ? [] : [make("p", { class: "sv-quiet" }, t("phone_share"))]),
    ...(phone ? [make("img", { src: "/api/phone.svg", alt: t("phone_code") })] : []), make("code", { tabindex: 0 }, text),
    make("div", { class: "sv-row" }, button, make("button", { type: "button", class: "sv-button sv-main", onclick: () => box.close() }, t("done"))));
  box.showModal();
}

/** What one's files take of the disk. */
function watchDisk() {
  const draw = ({ jobs, uploads, spare, free }) => {
    const [text, button] = part("#sv-disk").children;
    part("#sv-disk").hidden = jobs + uploads < WORTH;
    text.textContent = t("disk", { used: size(jobs + uploads), free: size(free) });
    button.textContent = t("disk_free", { spare: size(spare) });
    button.hidden = spare < WORTH;
  };
  part("#sv-disk button").addEventListener("click", async () => {
    draw(await post("/api/disk/free", { keep: names() }));
    part("#sv-removed").replaceChildren();
  });
  on(["jobs", "tray"], () => ask("/api/disk").then(draw, () => {}));
}
