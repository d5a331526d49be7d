/** The service worker: it gives WebAssembly its threads, and keeps the page for days without a network. */
import { effect, signal } from "@preact/signals";
import { fileSize } from "../ui/i18n.ts";
import { load, store } from "../ui/storage.ts";
import { files } from "./files.ts";
import { t } from "./strings.ts";

const cellular = () => {
  const connection = (navigator as { connection?: { type?: string; saveData?: boolean } }).connection;
  return connection?.saveData || connection?.type === "cellular";
};

/** What choosing a file downloads, said before it does. */
export function downloadNote(): string {
  if (load("loaded") === files.version) return t("offline");
  return [cellular() && t("cellular"), t("download", { size: fileSize(files.bytes) })].filter(Boolean).join(" ");
}

/** Start the service worker. Its headers count from the next load on, so the page is loaded anew as long as it is `untouched`. */
export async function isolate(untouched: () => boolean): Promise<void> {
  const workers = navigator.serviceWorker;
  if (!workers) return;
  // A new release may take over at any time. If the page is in use then, it is reloaded once it is `untouched` again.
  const outdated = signal(false);
  if (workers.controller) workers.addEventListener("controllerchange", () => (outdated.value = true));
  effect(() => void (untouched() && outdated.value && location.reload()));
  await workers.register("offline.js").catch(() => null);
  await workers.ready;
  if (self.crossOriginIsolated || sessionStorage.getItem("isolated") || !untouched()) return;
  sessionStorage.setItem("isolated", "tried");
  location.reload();
}

/** Have all that is needed without a network; what is there already isn't loaded again. */
export async function keepOffline(): Promise<void> {
  if (!navigator.serviceWorker?.controller) return;
  const answers = await Promise.all(files.styles.map(address => fetch(address).catch(() => null)));
  if (answers.every(answer => answer?.ok)) store("loaded", files.version);
}
