/** All jobs, below the editor, and the notice about a result that plays with other options than the chosen ones. */
import { signal, useSignal } from "@preact/signals";
import { progressOf, retryWith, SaveAll } from "./actions.tsx";
import type { Failure, Job } from "./backend.ts";
import { adoptOptions, watchJob } from "./clips.ts";
import { Button, CopyButton, Deleted, ProgressLine } from "./controls.tsx";
import { Alert, jobError, noteText } from "./errors.tsx";
import { canExport, exporting } from "./exports.tsx";
import { canMeasure, showFlicker } from "./flicker.tsx";
import { clock, fileSize, styleName, t } from "./i18n.ts";
import { JobEdits } from "./job-edits.tsx";
import { markSaved } from "./notify.tsx";
import { playedJob, playResult, stop, view, watched } from "./playback.ts";
import { backend, isBusy, job, jobs, options, sameOptions } from "./state.ts";

/** The deleted jobs that can be restored, the latest last. */
export const removed = signal<Job[]>([]);
const titleOf = ({ result, source }: Job) => result?.name ?? source.title;

async function remove(one: Job): Promise<void> {
  await backend.control(one, "remove");
  removed.value = backend.persistent ? [...removed.value, one] : [one]; // the browser app keeps only one
}

export function WatchedResult() {
  const played = playedJob.value;
  if (view.value !== "result" || played === job.value || sameOptions(played!.options, options.value)) return null;
  return (
    <p class="notice watched" role="status" data-single-click>
      <span>{t("watching", { title: titleOf(played!) })}</span>
      <Button onClick={() => (adoptOptions(played!), playResult())}>{t("adopt_options")}</Button>
      <Button icon="close" label={t("back_to_preview")} onClick={() => (stop(), (watched.value = null))} />
    </p>
  );
}

export function Results() {
  const done = jobs.value.filter(({ state }) => state === "done"),
    Footer = backend.slots?.footer,
    last = removed.value.at(-1);
  const undo = () =>
    backend.control(last!, "restore").finally(() => (removed.value = removed.value.filter(one => one !== last)));
  return (
    <section class="results" id="results" aria-labelledby="results-title" data-single-click>
      <div class="row">
        <h2 id="results-title">{t("results")}</h2>
        {done.length > 1 && <SaveAll class="chip" of={done} />}
      </div>
      {last && <Deleted key={last.id} title={titleOf(last)} onUndo={undo} />}
      {jobs.value.length ? (
        <ol>
          {jobs.value.map(job => (
            <Card key={job.id} job={job} />
          ))}
        </ol>
      ) : (
        <p class="quiet">{t("results_none")}</p>
      )}
      {Footer && <Footer />}
    </section>
  );
}

function Card({ job }: { job: Job }) {
  const {
    state,
    result,
    progress,
    source: { isImage },
  } = job;
  const title = titleOf(job),
    keyframes = job.options.painted && t("keyframe_count", { n: job.options.painted.length }),
    shots = job.options.shots && t("shot_count", { n: job.options.shots.length });
  const error = useSignal<Failure | null>(null);
  /** Errors belong on the card: the stage may be out of sight. */
  const attempt = (action: () => Promise<unknown>) => (
    (error.value = null),
    action().catch(failure => (error.value = failure))
  );
  const button = (text: string, action: () => Promise<unknown>) => (
    <Button onClick={() => attempt(action)}>{text}</Button>
  );
  async function open() {
    await watchJob(job);
    scrollTo(0, 0);
    document.querySelector<HTMLElement>(".transport button")?.focus();
  }
  const took =
    result?.seconds &&
    t(result.keyframeSeconds ? "took_keyframes" : "took", {
      time: clock(Math.ceil(result.seconds)),
      part: clock(result.keyframeSeconds ?? 0),
    });
  const facts = result
    ? [fileSize(result.bytes), took, ...new Set(result.notes?.map(note => noteText(note, job.options)))]
    : [
        state === "stopped" &&
          (progress?.fraction ? t("cancelled_at", { n: Math.round(100 * progress.fraction) }) : t("cancelled")),
      ];
  return (
    <li class="card" data-state={state}>
      {result && (
        <Button
          class="poster"
          label={`${t("open")}: ${title}`}
          icon={isImage ? undefined : "play"}
          disabled={!backend.find}
          onClick={() => attempt(open)}
        >
          {result.posterUrl && <img src={result.posterUrl} alt="" loading="lazy" />}
        </Button>
      )}
      <div class="panel">
        <p>
          <strong>{title}</strong>{" "}
          <span class="quiet">
            {[styleName(job.options.style), keyframes, shots, ...facts].filter(Boolean).join(" · ")}
          </span>
        </p>
        <JobEdits job={job} />
        {isBusy(job) && <ProgressLine progress={progressOf(job)} />}
        <Alert error={error.value ?? jobError(job)} onOffer={changes => attempt(() => retryWith(job, changes))} />
        <div class="row">
          {result && (
            <a
              class="chip"
              href={result.url}
              download={result.name}
              aria-label={`${t("save")}: ${result.name}`}
              onClick={() => markSaved(job)}
            >
              {t("save")}
            </a>
          )}
          {result && canExport(job) && <Button onClick={() => (exporting.value = job)}>{t("export")}</Button>}
          {isBusy(job) && button(t("cancel"), () => backend.control(job, "cancel"))}
          {(state === "stopped" || state === "failed") && button(t("resume"), () => backend.control(job, "resume"))}
          {canMeasure(job) && (
            <Button onClick={() => showFlicker(job)}>{t(job.flicker ? "metrics" : "measure")}</Button>
          )}
          {job.command && (
            <CopyButton text={job.command} title={job.command}>
              {t("copy_command")}
            </CopyButton>
          )}
          {state !== "running" && button(t("delete"), () => remove(job))}
        </div>
        {job.flicker && <p lang="en">{job.flicker.verdict}</p>}
      </div>
    </li>
  );
}
