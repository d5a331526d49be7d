/** All jobs, below the editor. */
import { signal, useSignal } from "@preact/signals";
import { progressOf, retryWith, SaveAll } from "./actions.tsx";
import type { Failure, Job } from "./backend.ts";
import { openJob } from "./clips.ts";
import { Button, CopyButton, Deleted, ProgressLine } from "./controls.tsx";
import { Alert, noteText } from "./errors.tsx";
import { canExport, exporting } from "./exports.tsx";
import { canMeasure, showFlicker } from "./flicker.tsx";
import { clock, fileSize, styleName, t } from "./i18n.ts";
import { markSaved } from "./notify.tsx";
import { backend, isBusy, jobs } from "./state.ts";

/** The job that was deleted last, which can be restored. */
export const removed = signal<Job | null>(null);
const titleOf = ({ result, source }: Job) => result?.name ?? source.title;

export function Results() {
  const done = jobs.value.filter(({ state }) => state === "done"),
    Footer = backend.slots?.footer,
    last = removed.value;
  const undo = () => backend.control(last!, "restore").finally(() => (removed.value = null));
  return (
    <section class="results" id="results" aria-labelledby="results-title">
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
    await openJob(job);
    scrollTo(0, 0);
    document.querySelector<HTMLElement>(".transport button")?.focus();
  }
  const took =
    result?.seconds &&
    t(result.keyframeSeconds ? "took_keyframes" : "took", {
      time: clock(result.seconds),
      part: clock(result.keyframeSeconds ?? 0),
    });
  const facts = result
    ? [fileSize(result.bytes), took, ...(result.notes ?? []).map(note => noteText(note, job.options))]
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
        {isBusy(job) && <ProgressLine progress={progressOf(job)} />}
        <Alert error={error.value ?? job.error} onOffer={changes => attempt(() => retryWith(job, changes))} />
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
          {state !== "running" &&
            button(t("delete"), () => backend.control(job, "remove").then(() => (removed.value = job)))}
        </div>
        {job.flicker && <p lang="en">{job.flicker.verdict}</p>}
      </div>
    </li>
  );
}
