/** The main button and what it becomes. Its state follows from the jobs, so it is the same after a reload. */
import { computed, signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Estimate, Job, Options, Progress } from "./backend.ts";
import { Button, download, Icon, ProgressLine } from "./controls.tsx";
import { Alert } from "./errors.tsx";
import { exporting, SaveExport, Share, SHAREABLE_BYTES, STORY } from "./exports.tsx";
import { fileSize, t } from "./i18n.ts";
import { markSaved, NotifyOption } from "./notify.tsx";
import { following, playResult, stop } from "./playback.ts";
import {
  backend, clip, failure, isBusy, job, jobOf, jobs, optionsOf, report, revision, selectedClips, setOptions, settings, updateClip,
} from "./state.ts";
import { shown } from "./wipe.tsx";

/** For all selected clips; its quality and size are those of the first. */
export const estimate = signal<Estimate | null>(null);
const selectedJobs = computed(() => selectedClips.value.flatMap(one => jobOf(one) ?? []));
const state = computed(() => {
  const found = selectedJobs.value;
  if (!found.length || found.length < selectedClips.value.length) return selectedClips.value.some(({ pending }) => pending) ? "pending" : "idle";
  return found.some(isBusy) ? "running" : (["failed", "stopped"] as const).find(name => found.some(one => one.state === name)) ?? "done";
});
/** The clip whose result plays as soon as it is done. A short job may be done before the page has seen it run. */
let awaited: number | undefined;

function watch(): void {
  stop();
  [awaited, following.value, failure.value] = [clip.value?.key, true, null];
}

/** Clips that are still being opened follow as soon as they are, with the settings of this moment. */
async function start(): Promise<void> {
  const chosen = selectedClips.value.filter(one => !jobOf(one)), shared = settings.value;
  const resumed = selectedJobs.value.filter(one => one.state === "stopped" || one.state === "failed");
  watch();
  for (const one of chosen) updateClip(one.key, { pending: shared });
  for (const one of chosen.filter(({ source }) => source)) {
    await backend.submit(one.source!, optionsOf(one, shared)).catch(report);
    updateClip(one.key, { pending: undefined });
  }
  for (const one of resumed) await backend.control(one, "resume");
}

async function cancel(): Promise<void> {
  for (const { key } of selectedClips.value) updateClip(key, { pending: undefined });
  for (const one of selectedJobs.value.filter(isBusy).reverse()) await backend.control(one, "cancel"); // the queued ones first
}

/** Replaces a failed job by one with the options that an error offers. */
export async function retryWith(failed: Job, changes: Partial<Options>): Promise<void> {
  const isCurrent = failed.id === job.value?.id;
  await backend.submit(failed.source, { ...failed.options, ...changes });
  await backend.control(failed, "remove");
  if (isCurrent) setOptions(changes), watch();
}

export function JobError() {
  const failed = selectedJobs.value.find(one => one.state === "failed");
  return <Alert error={failed?.error} onOffer={changes => retryWith(failed!, changes)} />;
}

export const progressOf = ({ state, progress }: Job): Progress => (state === "queued" ? { fraction: null, label: t("queued") } : progress ?? { fraction: null });

function totalProgress(found: Job[]): Progress {
  if (found.length === 1) return progressOf(found[0]);
  const done = found.reduce((sum, one) => sum + (isBusy(one) ? one.progress?.fraction ?? 0 : 1), 0);
  return { fraction: done / found.length, label: t("of_done", { n: found.filter(one => !isBusy(one)).length, all: found.length }) };
}

export function Actions() {
  const box = useRef<HTMLDivElement>(null), now = state.value, found = selectedJobs.value, chosen = selectedClips.value;
  const hadFocus = box.current?.contains(document.activeElement);
  useLayoutEffect(() => void (hadFocus && box.current!.querySelector<HTMLElement>(".button")?.focus({ preventScroll: true })), [now]);
  useLayoutEffect(() => {
    if (isBusy(job.value)) awaited = clip.value!.key;
    else if (job.value?.state === "done" && awaited === clip.value!.key) (awaited = undefined), playResult();
  }, [job.value?.id, job.value?.state]);
  const label = chosen.length > 1 ? t("stylize_files", { n: chosen.length }) : t(chosen[0]?.source?.isImage ? "stylize_image" : "stylize_video");
  return (
    <div class="actions" ref={box} data-state={now}>
      {now === "idle" && <><Button id="start" class="button primary" disabled={!chosen.length} onClick={start}>{label}</Button><EstimateLine /></>}
      {(now === "pending" || now === "running") && (
        <>
          <ProgressLine progress={now === "running" ? totalProgress(found) : { fraction: null, label: t(chosen.every(one => one.source) ? "starting" : "starts_later") }} />
          <Button class="button" onClick={cancel}>{t("cancel")}</Button>
          <p class="quiet">{!backend.persistent && `${t("keep_open")} `}<NotifyOption /></p>
        </>
      )}
      {(now === "stopped" || now === "failed") && <Button class="button primary" onClick={start}>{t(now === "failed" ? "try_again" : "resume")}</Button>}
      {now === "done" && (found.length > 1 ? <SaveAll class="button primary" of={found} /> : <SaveButtons key={found[0].id} job={found[0]} />)}
      <p class="hidden" role="status">{now === "done" && t("finished")}</p>
    </div>
  );
}

function EstimateLine() {
  const videos = selectedClips.value.filter(one => one.source?.isImage === false).map(one => [one.source!, optionsOf(one)] as const);
  const stale = useSignal(true);
  const waiting = !shown.value; // measuring the speed would delay the first picture
  const inputs = [videos, waiting, revision.value, jobs.value.filter(one => one.state === "done").length];
  useLayoutEffect(() => void (stale.value = true), [JSON.stringify(inputs)]);
  useLatest(async signal => {
    if (waiting) return;
    let sum = null as Estimate | null;
    for (const [source, options] of videos) {
      const one = await backend.estimate(source, options).catch(() => ({ seconds: null }));
      if (signal.aborted) return;
      sum = { ...(sum ?? one), seconds: (sum?.seconds ?? 0) + (one.seconds ?? NaN) };
    }
    [estimate.value, stale.value] = [sum, false];
  }, inputs, 400);
  const { seconds, width, height } = (!stale.value && estimate.value) || {};
  const time = seconds && (seconds < 90 ? t("about_seconds", { n: Math.ceil(seconds) }) : t("about_minutes", { n: Math.round(seconds / 60) }));
  return <p class="quiet estimate">{[width && videos.length === 1 && `${width} × ${height}`, time].filter(Boolean).join(" · ")}</p>;
}

export function SaveAll({ of, class: name }: { of: Job[]; class: string }) {
  const text = t("save_all", { n: of.length }), saved = () => of.forEach(markSaved);
  if (backend.archiveUrl) return <a class={name} href={backend.archiveUrl(of)} download="" onClick={saved}>{text}</a>;
  return <Button class={name} onClick={() => (saved(), of.forEach(({ result }) => download(result!.url, result!.name)))}>{text}</Button>;
}

function SaveButtons({ job: done }: { job: Job }) {
  const { url, name, bytes } = done.result!, { isImage } = done.source, label = t(isImage ? "save_image" : "save_video");
  return (
    <>
      <a class="button primary" href={url} download={name} aria-label={label} title={`${name}, ${fileSize(bytes)}`} onClick={() => markSaved(done)}>
        <Icon name="download" /><span class="wide">{label}</span><span class="narrow">{t("save")}</span>
      </a>
      {bytes < SHAREABLE_BYTES && <Share url={url} name={name} onShared={() => markSaved(done)} />}
      {!isImage && (
        <div class="row">
          <SaveExport job={done} what={STORY} class="button">{t("save_story")}</SaveExport>
          <Button class="button" icon="crop" label={t("export")} onClick={() => (exporting.value = done)}><span class="wide">{t("export")}</span></Button>
        </div>
      )}
    </>
  );
}
