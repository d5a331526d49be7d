/** Videos for sharing: a shape, what it shows, and the system's share sheet. */
import { signal, useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Export, Failure, Job } from "./backend.ts";
import { Button, Choice, download, Group } from "./controls.tsx";
import { Alert } from "./errors.tsx";
import { type Key, language, percent, t } from "./i18n.ts";
import { backend, report } from "./state.ts";

/** Bytes up to which a result is offered to the system's share sheet, which needs it in memory. */
export const SHAREABLE_BYTES = 2e8;
const CHOICES = {
  shape: ["9:16", "4:5", "1:1", "source"],
  layout: ["wipe", "both", "result"],
  crop: ["follow", "centre", "50%"],
  size: ["auto", "1080p"],
} as const;
export const STORY: Export = { shape: "9:16", layout: "wipe", crop: "follow", size: "auto" };
const FULL_WIDTH_PX = 1080;

/** The job for which the dialog is open. */
export const exporting = signal<Job | null>(null);
const chosen = signal(STORY);
const choiceOf = (value: string) => (value.endsWith("%") ? "position" : value);
const ratioOf = ({ shape }: Export) =>
  shape
    .split(":")
    .map(Number)
    .reduce((across, down) => across / down);
const isImage = (job: Job, { layout }: Export) => job.source.isImage && layout !== "wipe";
export const canExport = (job: Job) => !job.source.isImage || Boolean(backend.exportsImages);

function choiceText(value: string, now: Export): string {
  if (value === "1080p") return `${FULL_WIDTH_PX} × ${Math.round(FULL_WIDTH_PX / ratioOf(now))}`;
  return value.includes(":") ? value : t(value === "auto" ? "size_auto" : (`export_${choiceOf(value)}` as Key));
}

export function ExportDialog() {
  const dialog = useRef<HTMLDialogElement>(null),
    error = useSignal<Failure | null>(null),
    job = exporting.value,
    now = chosen.value;
  useLayoutEffect(() => void ((error.value = null), job && dialog.current!.showModal()), [job]);
  const group = (name: keyof Export) => (
    <Group label={t(name === "size" ? name : `export_${name}`)}>
      {CHOICES[name].map(value => (
        <Choice
          name={name}
          checked={choiceOf(now[name]) === choiceOf(value)}
          onChange={() => (chosen.value = { ...now, [name]: value })}
        >
          {choiceText(value, now)}
        </Choice>
      ))}
    </Group>
  );
  return (
    job && (
      <dialog ref={dialog} aria-labelledby="export-title" onClose={() => (exporting.value = null)}>
        <div class="row title">
          <h2 id="export-title">{t("export_title")}</h2>
          <Button icon="close" label={t("done")} onClick={() => dialog.current!.close()} />
        </div>
        <div class="export-preview">
          {backend.exportPreviewUrl ? (
            <ExportFrame url={backend.exportPreviewUrl(job, now)} />
          ) : (
            <CentreCrop poster={job.result!.posterUrl} />
          )}
        </div>
        {group("shape")}
        {group("layout")}
        {backend.followsPeople && now.shape !== "source" && group("crop")}
        {now.shape !== "source" && choiceOf(now.crop) === "position" && <CropPosition />}
        {now.shape !== "source" && group("size")}
        {!job.source.isImage && <p class="quiet">{t("export_about")}</p>}
        <Alert error={error.value} />
        <div class="row">
          <SaveExport
            key={JSON.stringify(now)}
            job={job}
            what={now}
            class="button primary"
            onError={caught => (error.value = caught)}
          >
            {t(isImage(job, now) ? "save_image" : "save_video")}
          </SaveExport>
        </div>
      </dialog>
    )
  );
}

/** The previous frame stays, dimmed, until the next has loaded. */
function ExportFrame({ url }: { url: string }) {
  const loaded = useSignal("");
  useLatest(async () => {
    await Object.assign(new Image(), { src: url })
      .decode()
      .catch(() => {}); // saving reports the reason
    loaded.value = url;
  }, [url]);
  return loaded.value ? (
    <img src={loaded.value} alt={t("preview")} aria-busy={loaded.value !== url} />
  ) : (
    <progress aria-label={t("preview")} />
  );
}

function CentreCrop({ poster }: { poster?: string }) {
  const now = chosen.value,
    posterRatio = useSignal(1),
    whole = ratioOf(now);
  const ratio = now.layout !== "both" ? whole : posterRatio.value >= 0.98 * whole ? 2 * whole : whole / 2; // as in `scenivid compare`
  return !poster ? null : (
    <img
      src={poster}
      alt={t("preview")}
      style={`aspect-ratio:${ratio || posterRatio.value};object-fit:cover`}
      onLoad={({ currentTarget: image }) => (posterRatio.value = image.naturalWidth / image.naturalHeight)}
    />
  );
}

function CropPosition() {
  const now = chosen.value;
  return (
    <div class="slider">
      <input
        type="range"
        aria-label={t("export_position")}
        value={parseInt(now.crop)}
        style={`--to:${now.crop}`}
        onInput={event => (chosen.value = { ...now, crop: `${event.currentTarget.valueAsNumber}%` })}
      />
    </div>
  );
}

type SaveProps = { job: Job; what: Export; class: string; onError?(error: Failure): void; children: ComponentChildren };

/** Saves an export as soon as it is made, and then offers to share it. */
export function SaveExport({ job, what, class: kind, onError = report, children }: SaveProps) {
  const progress = useSignal<number | null>(null),
    url = useSignal("");
  const name = job.result!.name.replace(
    /\.\w+$/,
    `-${what.layout}-${what.shape.replace(":", "x")}.${isImage(job, what) ? "jpg" : "mp4"}`,
  );
  useLayoutEffect(() => void (url.value = ""), [language.value]); // its labels are translated
  async function save() {
    progress.value = 0;
    url.value ||= await backend.export(
      job,
      what,
      ({ fraction }) => progress.value !== null && (progress.value = fraction ?? 0),
    );
    download(url.value, name);
  }
  return (
    <>
      <Button
        class={kind}
        icon="download"
        aria-busy={progress.value !== null}
        onClick={() =>
          progress.value ??
          save()
            .catch(onError)
            .finally(() => (progress.value = null))
        }
      >
        {progress.value === null ? children : percent(progress.value)}
      </Button>
      {url.value && job.result!.bytes < SHAREABLE_BYTES && <Share url={url.value} name={name} />}
    </>
  );
}

/** The system's share sheet. Browsers have it only on pages with TLS. A file that it refuses is downloaded. */
export function Share({ url, name, onShared }: { url: string; name: string; onShared?(): void }) {
  const file = useRef<File>(null),
    expired = useSignal(false);
  if (!navigator.canShare?.({ files: [new File(["x"], "x.mp4", { type: "video/mp4" })] })) return null;
  async function share() {
    file.current ??= await fetch(url)
      .then(answer => answer.blob())
      .then(blob => new File([blob], name, { type: blob.type || "video/mp4" }));
    const late = !expired.value && !navigator.userActivation?.isActive; // the fetch outlasted the tap, so it takes another one
    expired.value = false;
    await navigator.share({ files: [file.current!] }).then(onShared, error => {
      // Chromium also gives NotAllowedError for files above 50 MiB, and for types such as .mov and .mkv.
      if (error.name === "NotAllowedError" && late) expired.value = true;
      else if (!["AbortError", "InvalidStateError"].includes(error.name)) {
        // unless the sheet was closed, or is still open
        download(url, name);
        onShared?.();
      }
    });
  }
  return (
    <Button class="button share" icon="share" label={t(expired.value ? "share_now" : "share")} onClick={share}>
      {expired.value && t("share_now")}
    </Button>
  );
}
