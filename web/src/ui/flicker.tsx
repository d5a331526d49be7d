/** Measures the flicker of a result, and shows the verdict and its figures. */
import { signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Failure, Job } from "./backend.ts";
import { Button } from "./controls.tsx";
import { Alert } from "./errors.tsx";
import { t } from "./i18n.ts";
import { backend, jobs } from "./state.ts";

type Measurement = NonNullable<Job["flicker"]>;

const MAIN_METRICS = ["flicker", "drift", "drift_worst", "trailing", "popping"];
/** For a measurement that an earlier release stored. */
const FORMER_MAIN_METRICS = ["e_warp", "e_warp_over_source", "popping", "sharpness_ratio", "ssim"];

const shownId = signal<Job["id"] | null>(null);
export const showFlicker = (job: Job) => (shownId.value = job.id);
export const canMeasure = (job: Job) => Boolean(backend.measure && job.result && !job.source.isImage);

export function FlickerDialog() {
  const job = jobs.value.find(({ id }) => id === shownId.value);
  return job && <OpenDialog key={job.id} job={job} />;
}

/** Closing it leaves the measurement running, and opening it again follows the same one. */
function OpenDialog({ job }: { job: Job }) {
  const dialog = useRef<HTMLDialogElement>(null),
    error = useSignal<Failure | null>(null),
    done = useSignal(0);
  useLayoutEffect(() => {
    dialog.current!.showModal();
    if (job.flicker) return;
    backend.measure!(job, ({ fraction }) => (done.value = fraction ?? 0)).catch(failure => (error.value = failure));
  }, []);
  return (
    <dialog ref={dialog} class="metrics" aria-labelledby="flicker-title" onClose={() => (shownId.value = null)}>
      <div class="row title">
        <h2 id="flicker-title">{t("measure")}</h2>
        <Button icon="close" label={t("done")} onClick={() => dialog.current!.close()} />
      </div>
      <Alert error={error.value} />
      {!error.value && (
        <p role="status">
          {job.flicker ? (
            <strong lang="en">{job.flicker.verdict}</strong>
          ) : (
            t("measuring", { n: Math.round(100 * done.value) })
          )}
        </p>
      )}
      {job.flicker && <Figures {...job.flicker} />}
    </dialog>
  );
}

function Figures({ rows, warnings }: Measurement) {
  const hasLimits = rows.some(row => row.limit),
    main = rows.filter(({ key }) => (hasLimits ? MAIN_METRICS : FORMER_MAIN_METRICS).includes(key));
  return (
    <>
      <Table rows={main} last={hasLimits ? "limit" : "better"} />
      <details>
        <summary>{t("more_metrics")}</summary>
        <Table rows={rows.filter(row => !main.includes(row))} last="better" />
        {warnings.map(text => (
          <p class="quiet" lang="en">
            {text}
          </p>
        ))}
      </details>
    </>
  );
}

function Table({ rows, last }: { rows: Measurement["rows"]; last: "limit" | "better" }) {
  return (
    <table>
      <thead>
        <tr>
          <td />
          {[t("before"), t("after"), t(last)].map(text => (
            <th scope="col">{text}</th>
          ))}
        </tr>
      </thead>
      <tbody lang="en">
        {rows.map(row => (
          <tr>
            <th scope="row">{row.label}</th>
            <td>{row.source}</td>
            <td>{row.output}</td>
            <td>{row[last]}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
