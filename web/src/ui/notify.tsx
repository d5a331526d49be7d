/** What jobs mean for the tab: its title, a notification, the wake lock, and a warning before work is lost. */
import { computed, effect, signal } from "@preact/signals";
import type { Job } from "./backend.ts";
import { t } from "./i18n.ts";
import { backend, isBusy, jobs } from "./state.ts";
import { load, store } from "./storage.ts";

const available = isSecureContext && "Notification" in window;
const wanted = signal(available && Boolean(load("tell")) && Notification.permission === "granted");
const remaining = computed(() => jobs.value.filter(isBusy).length),
  saved = new Set<string>();

export const markSaved = ({ id }: Job) => void saved.add(id);

export function watchJobs(): void {
  const { title } = document,
    working = computed(() => remaining.value > 0);
  effect(
    () => void (document.title = remaining.value ? `${t("remaining", { n: remaining.value })} · ${title}` : title),
  );
  effect(() => {
    if (!working.value) return;
    const lock = backend.persistent ? null : navigator.wakeLock?.request("screen").catch(() => null);
    const first = jobs.peek().findLastIndex(isBusy) - jobs.peek().length; // counted from the oldest job
    return () => {
      void lock?.then(held => held?.release());
      const failed = jobs
        .peek()
        .slice(0, first + 1 || undefined)
        .some(({ state }) => state === "failed");
      if (wanted.peek()) void notify(title, t(failed ? "all_ended" : "all_done"));
    };
  });
  addEventListener("beforeunload", event => {
    if (!backend.persistent && jobs.value.some(job => isBusy(job) || (job.state === "done" && !saved.has(job.id))))
      event.preventDefault();
  });
}

export function NotifyOption() {
  async function toggle({ currentTarget: input }: { currentTarget: HTMLInputElement }) {
    input.checked = wanted.value =
      input.checked &&
      (Notification.permission === "granted" || (await Notification.requestPermission()) === "granted");
    store("tell", wanted.value);
  }
  return available ? (
    <label>
      <input type="checkbox" checked={wanted.value} onChange={toggle} /> {t("notify_me")}
    </label>
  ) : null;
}

/** On Android `new Notification` throws: only a service worker can show one. */
async function notify(title: string, body: string): Promise<void> {
  const options = { body, icon: document.querySelector<HTMLLinkElement>("link[rel=icon]")?.href, tag: "scenivid" };
  try {
    new Notification(title, options);
  } catch {
    const workers = navigator.serviceWorker,
      url = backend.notificationWorker;
    const registration = await (url ? workers?.register(url) : workers?.getRegistration())?.catch(() => undefined);
    const starting = registration?.installing ?? registration?.waiting;
    if (starting && !registration!.active)
      await new Promise(resolve => (starting.onstatechange = () => registration!.active && resolve(null)));
    await registration?.showNotification(title, options).catch(() => {});
  }
}
