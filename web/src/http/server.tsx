/** What only a server has: an address for phones, folders of its own, disk space, and a link for each user. */
import { signal, useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import { sleep, useLatest } from "../ui/async.ts";
import { addSource } from "../ui/clips.ts";
import { Button, CopyButton } from "../ui/controls.tsx";
import { Alert } from "../ui/errors.tsx";
import { history } from "../ui/history.ts";
import { fileSize, t } from "../ui/i18n.ts";
import { removed } from "../ui/results.tsx";
import { backend, clips, failure, imagesOf, jobs, report, settings, sourceIdOf } from "../ui/state.ts";
import { get, post } from "./api.ts";
import { FaceModels } from "./face-models.tsx";
import { connectionError } from "./jobs.ts";

/** Bytes from which on disk usage is mentioned. */
const NOTABLE_BYTES = 1e6;
const POLL_MS = 1500,
  IDLE_POLLS = 5;

export const server = signal<{ folders: string[]; link?: string; phone?: string }>({ folders: [] });

function Phone() {
  const dialog = useRef<HTMLDialogElement>(null),
    { phone } = server.value,
    text = phone ?? "scenivid ui --phone";
  return (
    <>
      <Button class="tool wide" onClick={() => dialog.current!.showModal()}>
        {t("phone")}
      </Button>
      <dialog ref={dialog} aria-labelledby="phone-title">
        <h2 id="phone-title">{t("phone_title")}</h2>
        <p>{t(phone ? "phone_scan" : "phone_how")}</p>
        {phone && <img src="/api/phone.svg" loading="lazy" alt={t("phone_code")} />}
        <code>{text}</code>
        {!phone?.startsWith("https:") && <p class="quiet">{t("phone_share")}</p>}
        <div class="row">
          <CopyButton class="button" text={text} />
          <Button class="button primary" onClick={() => dialog.current!.close()}>
            {t("done")}
          </Button>
        </div>
      </dialog>
    </>
  );
}

const Connection = () => (
  <Alert error={connectionError.value?.message === failure.value?.message ? null : connectionError.value} />
);

const compiled = signal<number | null>(null);

/** Follows the compilation at the server's first start, which may begin a moment after the page has loaded. */
export async function watchKernels(): Promise<void> {
  for (let idle = 0; idle < IDLE_POLLS; await sleep(POLL_MS)) {
    compiled.value = await get<{ progress: number | null }>("kernels").then(
      ({ progress }) => progress,
      () => null,
    );
    if (compiled.value === null) idle++;
  }
}

const Compiling = () =>
  compiled.value === null ? null : (
    <p class="notice" role="status">
      {t("compiling", { n: Math.round(100 * compiled.value) })}
    </p>
  );

function OpenByPath() {
  const field = useRef<HTMLInputElement>(null),
    [folder] = server.value.folders;
  function open(event: Event) {
    event.preventDefault();
    backend.find!(field.current!.value.trim()).then(addSource, report);
  }
  return (
    <>
      <Connection />
      <Compiling />
      {folder && (
        <form class="row" onSubmit={open}>
          <label class="quiet" for="path">
            {t("on_server")}
          </label>
          <input type="text" id="path" ref={field} spellcheck={false} placeholder={`${folder}/clip.mp4`} />
          <button class="chip">{t("open")}</button>
        </form>
      )}
    </>
  );
}

function Footer() {
  const disk = useSignal({ jobs: 0, uploads: 0, spare: 0, free: 0 }),
    { uploads, spare, free } = disk.value,
    used = disk.value.jobs + uploads;
  const { sky, like } = settings.value,
    { link } = server.value;
  const keep = [
    sky,
    like,
    ...clips.value.flatMap(one => [
      sourceIdOf(one),
      one.mask,
      ...imagesOf(one.trip),
      ...(one.shots ?? []).flatMap(shot => [shot.sky, shot.mask, shot.like]),
    ]),
  ].filter(Boolean);
  useLatest(
    async () => (disk.value = await get<typeof disk.value>("disk").catch(() => disk.value)),
    [keep, jobs.value.map(({ state }) => state)],
    300,
  );
  async function freeSpace() {
    [disk.value, removed.value] = [await post("disk/free", { keep }), []];
    history.value = { past: [], future: [] }; // its steps may need the deleted files
  }
  return (
    <p class="row quiet">
      {used >= NOTABLE_BYTES && t("disk", { used: fileSize(used), free: fileSize(free) })}
      {spare >= NOTABLE_BYTES && <Button onClick={freeSpace}>{t("disk_free", { spare: fileSize(spare) })}</Button>}
      {link && (
        <CopyButton text={location.origin + link} title={t("my_link_about")}>
          {t("my_link")}
        </CopyButton>
      )}
      <a href="/scenivid/api.html">{t("api")}</a>
    </p>
  );
}

export const slots = {
  header: Phone,
  landing: OpenByPath,
  footer: Footer,
  messages: () => (
    <>
      <Connection />
      <Compiling />
      <FaceModels />
    </>
  ),
};
