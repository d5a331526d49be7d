/** The main button and what it becomes. Its state follows from the jobs, so it is the same after a reload. */
import { computed, signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Estimate, Job, Options, Progress } from "./backend.ts";
import { submitClip } from "./clips.ts";
import { Button, download, Icon, ProgressLine } from "./controls.tsx";
import { Alert, jobError } from "./errors.tsx";
import { canExport, exporting, SaveExport, Share, SHAREABLE_BYTES, STORY } from "./exports.tsx";
import { canMeasure, showFlicker } from "./flicker.tsx";
import { fileSize, t } from "./i18n.ts";
import { markSaved, NotifyOption } from "./notify.tsx";
import { progress as tracking } from "./object-tracking.tsx";
import { KeyframeProgress } from "./paintings.tsx";
import { following, inspected, picking, playResult, stop, watched } from "./playback.ts";
import { obstacle } from "./round-trip.ts";
import {
  backend,
  type Clip,
  clip,
  clipOf,
  editsShot,
  failure,
  isBusy,
  job,
  jobOf,
  jobs,
  lastChanged,
  omitsObjects,
  options,
  revision,
  selectedClips,
  setOptions,
  settings,
  source,
  updateClip,
} from "./state.ts";
import { shown } from "./wipe.tsx";

/** For the clip in view. */
export const estimate = signal<Estimate | null>(null);
/** The clips that were last started together. */
const batchKeys = signal<number[]>([]);
/** What the buttons act on: the clip in view, or its batch for as long as that is up to date. */
const targets = computed(() => {
  const members = selectedClips.value.filter(({ key }) => batchKeys.value.includes(key)),
    current = clip.value;
  if (!current || current.error) return [];
  return members.includes(current) && members.every(one => one.pending || jobOf(one)) ? members : [current];
});
const targetJobs = computed(() => targets.value.flatMap(one => jobOf(one) ?? []));
const state = computed(() => {
  const found = targetJobs.value;
  if (obstacle.value && !found.some(isBusy)) return "keyframes";
  if (!found.length || found.length < targets.value.length)
    return targets.value.some(({ pending }) => pending) ? "pending" : "idle";
  return found.some(isBusy)
    ? "running"
    : ((["failed", "stopped"] as const).find(name => found.some(one => one.state === name)) ?? "done");
});
/** The clip whose result plays as soon as it is done. A short job may be done before the page has seen it run. */
let awaited: number | undefined;

function watch(): void {
  stop();
  [awaited, following.value, failure.value] = [clip.value?.key, !editsShot.value, null];
  picking.value = lastChanged.value = inspected.value = watched.value = null;
}

/** Clips that are still being opened or checked follow as soon as that is done, with the settings of this moment. */
async function start(wanted: Clip[]): Promise<void> {
  const chosen = wanted.filter(one => !jobOf(one) && !one.pending),
    shared = { ...settings.value }; // a copy, by which this start is told from a later one
  const resumed = wanted
    .flatMap(one => jobOf(one) ?? [])
    .filter(one => one.state === "stopped" || one.state === "failed");
  watch();
  batchKeys.value = wanted.map(({ key }) => key);
  for (const one of chosen) updateClip(one.key, { pending: shared });
  for (const one of chosen.filter(({ source }) => source)) {
    const isWanted = () => clipOf(one.key)?.pending === shared,
      isAccepted = (await one.checking) ?? true;
    if (isAccepted && isWanted()) await submitClip(one, shared);
    if (isWanted()) updateClip(one.key, { pending: undefined });
  }
  for (const one of resumed) await backend.control(one, "resume");
}

async function cancel(): Promise<void> {
  const busy = targetJobs.value.filter(isBusy);
  for (const { key } of targets.value) updateClip(key, { pending: undefined });
  for (const one of busy.reverse()) await backend.control(one, "cancel"); // the queued ones first
}

/** Replaces a failed job by one with the options that an error offers. */
export async function retryWith(failed: Job, changes: Partial<Options>): Promise<void> {
  const isCurrent = failed.id === job.value?.id;
  await backend.submit(failed.source, { ...failed.options, ...changes }, isCurrent && omitsObjects(clip.value!));
  await backend.control(failed, "remove");
  if (isCurrent) (setOptions(changes), watch());
}

export function JobError() {
  const failed = targetJobs.value.find(one => one.state === "failed");
  return <Alert error={failed && jobError(failed)} onOffer={changes => retryWith(failed!, changes)} />;
}

export const progressOf = ({ state, progress }: Job): Progress =>
  state === "queued" ? { fraction: null, label: t("queued") } : (progress ?? { fraction: null });

function totalProgress(found: Job[]): Progress {
  if (found.length === 1) return progressOf(found[0]);
  const done = found.reduce((sum, one) => sum + (isBusy(one) ? (one.progress?.fraction ?? 0) : 1), 0);
  return {
    fraction: done / found.length,
    label: t("of_done", { n: found.filter(one => !isBusy(one)).length, all: found.length }),
  };
}

export function Actions() {
  const box = useRef<HTMLDivElement>(null),
    now = state.value,
    found = targetJobs.value,
    chosen = targets.value;
  const hadFocus = box.current?.contains(document.activeElement);
  useLayoutEffect(
    () => void (hadFocus && box.current!.querySelector<HTMLElement>(".button")?.focus({ preventScroll: true })),
    [now],
  );
  useLayoutEffect(() => {
    if (isBusy(job.value)) awaited = clip.value!.key;
    else if (job.value?.state === "done" && awaited === clip.value!.key) {
      [awaited, watched.value] = [undefined, null];
      playResult();
    }
  }, [job.value?.id, job.value?.state]);
  const label = t(chosen[0]?.source?.isImage ? "stylize_image" : "stylize_video"),
    ticked = selectedClips.value;
  const offersBatch =
    !obstacle.value && ticked.length > 1 && ticked.some(one => !chosen.includes(one) && !one.pending && !jobOf(one));
  const batchButton = offersBatch && (
    <Button id="start-all" class="button" onClick={() => start(ticked)}>
      {t("stylize_files", { n: ticked.length })}
    </Button>
  );
  return (
    <div class="actions" ref={box} data-state={now}>
      <KeyframeProgress />
      {now === "keyframes" && obstacle.value === "missing" && (
        <>
          <button id="start" class="button primary" disabled aria-describedby="start-about">
            {label}
          </button>
          <p id="start-about" class="quiet estimate">
            {t("start_no_keyframes")}
          </p>
        </>
      )}
      {now === "idle" && (
        <>
          <Button
            id="start"
            class="button primary"
            disabled={!chosen.length}
            aria-describedby="start-about"
            onClick={() => start(chosen)}
          >
            {label}
          </Button>
          {batchButton}
          {chosen.length ? (
            <EstimateLine />
          ) : (
            <p id="start-about" class="quiet estimate">
              {t("start_unusable")}
            </p>
          )}
        </>
      )}
      {(now === "pending" || now === "running") && (
        <>
          <ProgressLine
            progress={
              now === "running"
                ? totalProgress(found)
                : { fraction: null, label: t(chosen.every(one => one.source) ? "starting" : "starts_later") }
            }
          />
          <Button class="button" onClick={cancel}>
            {t("cancel")}
          </Button>
          <p class="quiet">
            {!backend.persistent && `${t("keep_open")} `}
            <NotifyOption />
          </p>
        </>
      )}
      {(now === "stopped" || now === "failed") && (
        <Button class="button primary" onClick={() => start(chosen)}>
          {t(now === "failed" ? "try_again" : "resume")}
        </Button>
      )}
      {now === "done" &&
        (found.length > 1 ? (
          <SaveAll class="button primary" of={found} />
        ) : (
          <SaveButtons key={found[0].id} job={found[0]} />
        ))}
      {now === "done" && job.value && canMeasure(job.value) && (
        <div class="row measure">
          <Button class="button" icon="flicker" onClick={() => showFlicker(job.value!)}>
            {t("measure")}
          </Button>
        </div>
      )}
      {now !== "idle" && batchButton}
      <p class="hidden" role="status">
        {now === "done" && t("finished")}
      </p>
    </div>
  );
}

function EstimateLine() {
  const video = source.value?.isImage === false ? source.value : null,
    wanted = options.value;
  const stale = useSignal(true);
  const waiting = !shown.value; // measuring the speed would delay the first picture
  const finished = jobs.value.filter(one => one.state === "done").length;
  const inputs = [video?.id, wanted, waiting, revision.value, finished, !tracking.value];
  useLayoutEffect(() => void (stale.value = true), [JSON.stringify(inputs)]);
  useLatest(
    async signal => {
      if (waiting) return;
      const found = video && (await backend.estimate(video, wanted).catch(() => null));
      if (!signal.aborted) [estimate.value, stale.value] = [found, false];
    },
    inputs,
    400,
  );
  const { seconds, width, height } = (!stale.value && estimate.value) || {};
  const time =
    seconds &&
    (seconds < 90
      ? t("about_seconds", { n: Math.ceil(seconds) })
      : t("about_minutes", { n: Math.round(seconds / 60) }));
  return (
    <p id="start-about" class="quiet estimate">
      {[width && `${width} × ${height}`, time].filter(Boolean).join(" · ")}
    </p>
  );
}

export function SaveAll({ of, class: name }: { of: Job[]; class: string }) {
  const text = t("save_all", { n: of.length }),
    saved = () => of.forEach(markSaved);
  if (backend.archiveUrl)
    return (
      <a class={name} href={backend.archiveUrl(of)} download="" onClick={saved}>
        {text}
      </a>
    );
  return (
    <Button class={name} onClick={() => (saved(), of.forEach(({ result }) => download(result!.url, result!.name)))}>
      {text}
    </Button>
  );
}

function SaveButtons({ job: done }: { job: Job }) {
  const { url, name, bytes } = done.result!,
    { isImage } = done.source,
    label = t(isImage ? "save_image" : "save_video");
  return (
    <>
      <a
        class="button primary"
        href={url}
        download={name}
        aria-label={label}
        title={`${name}, ${fileSize(bytes)}`}
        onClick={() => markSaved(done)}
      >
        <Icon name="download" />
        <span class="wide">{label}</span>
        <span class="narrow">{t("save")}</span>
      </a>
      {bytes < SHAREABLE_BYTES && <Share url={url} name={name} onShared={() => markSaved(done)} />}
      {canExport(done) && (
        <div class="row">
          <SaveExport job={done} what={STORY} class="button">
            {t("save_story")}
          </SaveExport>
          <Button class="button" icon="crop" label={t("export")} onClick={() => (exporting.value = done)}>
            <span class="wide">{t("export")}</span>
          </Button>
        </div>
      )}
    </>
  );
}
