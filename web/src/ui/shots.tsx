/** Options for single shots: the switch between all shots and one, the changes to that one, and the search for cuts. */
import { batch } from "@preact/signals";
import { useLatest } from "./async.ts";
import type { Options, ShotOptions, Source } from "./backend.ts";
import { Button, Choice } from "./controls.tsx";
import { addCuts, CHUNK_S, chunkOf, entryOf, frameAt, type Shot, shotAt } from "./cuts.ts";
import { t, timecode } from "./i18n.ts";
import { editedFrame, motion, movePlayhead, picking, restingFrame, seek } from "./playback.ts";
import {
  backend,
  chooseShot,
  chosenFrame,
  editsShot,
  frame,
  isBusy,
  isFindingShot,
  jobs,
  lastChanged,
  options,
  playheadEntry,
  rangeOf,
  resolved,
  revision,
  setOptions,
  type Settings,
  shot,
  shotEntries,
  shotEntry,
  shots,
  source,
  styleDefaults,
  takesShots,
  trimTo,
} from "./state.ts";
import { SHOT_OPTIONS } from "./style-options.ts";
import { waitForStage } from "./thumbnail.tsx";
import { shown } from "./wipe.tsx";

/** Seconds around the playhead that are searched for cuts even if no shot needs them. */
const SEARCH_LIMIT_S = 600;

const distanceS = (chunk: number, index: number, of: Source) => Math.abs(chunk - chunkOf(index, of)) * CHUNK_S;

/** The chunk that is nearest to a frame, of those that these shots still need. */
function nextChunk(among: Shot[], index: number, of: Source): number | undefined {
  const chunks = among.flatMap(one => one.unsearched);
  return chunks.sort((one, other) => distanceS(one, index, of) - distanceS(other, index, of))[0];
}

/** Finds the chosen shot and that at the playhead, then the others that have options, and then all, while the stage is idle. */
export function CutSearch({ of }: { of: Source }) {
  const neededBy = (index: number) => nextChunk([shotAt(shots.value, index) ?? shot.value!], index, of);
  const edited = shotEntries.value.map(entry => frameAt(entry, of));
  const urgent =
    editsShot.value || edited.length || picking.value
      ? (neededBy(chosenFrame.value ?? frame.value) ?? neededBy(frame.value))
      : undefined;
  // A job in the page itself would be slowed down.
  const isIdle = !motion.value && (backend.persistent || !jobs.value.some(isBusy));
  // The first cuts don't wait for the first picture, so that the switch moves no control once the user has begun.
  const isShown = shown.value?.of === of.id,
    limitS = isShown ? SEARCH_LIMIT_S : CHUNK_S;
  const nearest = nextChunk(shots.value, restingFrame.value, of),
    isNear = nearest !== undefined && distanceS(nearest, restingFrame.value, of) <= limitS;
  const chunk =
    urgent ?? edited.map(neededBy).find(one => one !== undefined) ?? (isIdle && isNear ? nearest : undefined);
  useLatest(
    async signal => {
      if (chunk === undefined) return;
      const search = async () => addCuts(of, chunk, await backend.cuts!(of, chunk * CHUNK_S, (chunk + 1) * CHUNK_S));
      if (urgent !== undefined) return search();
      if (isShown) await waitForStage(signal);
      if (!signal.aborted) await search().catch(() => {});
    },
    [of.id, chunk, urgent, revision.value],
  );
  return null;
}

export const toShotsOption = (entries: ShotOptions[]) =>
  entries.length ? entries.toSorted((one, other) => one.at - other.at) : null;

/** The stage returns to the chosen shot, so that the change can be seen. */
function setEntries(entries: ShotOptions[]): void {
  movePlayhead(editedFrame.value);
  setOptions({ shots: toShotsOption(entries) });
}

const otherEntries = () => shotEntries.value.filter(entry => entry !== shotEntry.value);

/** The middle of a shot, unless an entry removes a cut there: a frame can have only one entry. */
export function timeForEntry({ first, end }: Shot, of: Source): number {
  const [middle, start] = [(first + end) / 2, first + 0.5].map(position => Number((position / of.rate).toFixed(4)));
  return shotEntries.value.some(entry => frameAt(entry, of) === frameAt({ at: middle }, of)) ? start : middle;
}

/** Changes the options of the chosen shot, or else those of all shots. */
export function setLook(changes: Partial<Settings>): void {
  if (!editsShot.value) return setOptions(changes);
  const { at = timeForEntry(shot.value!, source.value!), ...before } = shotEntry.value ?? {};
  const wanted: Partial<Options> = { ...before, ...changes };
  const style = wanted.style ?? options.value.style;
  // An entry can't leave an option to the style if the video sets it, so it names the style's value.
  const own: Partial<Options> = styleDefaults(style),
    inherited: Partial<Options> = { ...resolved({ ...options.value, style }), style: options.value.style };
  const differences = SHOT_OPTIONS.filter(name => name in wanted)
    .map(name => [name, wanted[name] ?? own[name] ?? null] as const)
    .filter(([name, value]) => value !== (inherited[name] ?? null));
  // A script's entry may have more than the controls offer, such as a cut or keyframes.
  const others = Object.entries(before).filter(([name]) => !SHOT_OPTIONS.some(option => option === name));
  const entry = { at, ...Object.fromEntries([...others, ...differences]) };
  batch(() => {
    setEntries(differences.length || others.length ? [...otherEntries(), entry] : otherEntries());
    lastChanged.value = Object.keys(changes).length === 1 ? Object.keys(changes)[0] : null;
  });
}

/** A motion preview has one set of options, so its range ends where the options of the playhead do. */
export function untilOptionsChange(values: Options, of: Source): Options {
  const [first, end] = rangeOf(values, of),
    next = shots.value.find(
      one => one.first > frame.value && entryOf(one, shotEntries.value, of) !== playheadEntry.value,
    );
  return next && next.first < end ? { ...values, ...trimTo(first, next.first, of) } : values;
}

/** A shot's number is known once all earlier ones are. Until then, its start names it. */
export function shotName(): string {
  const { number, first } = shot.value!;
  if (isFindingShot.value) return t("shot_finding");
  const isCounted = shots.value.slice(0, number).every(one => !one.unsearched.length);
  return isCounted ? t("shot_n", { n: number }) : timecode(first, source.value!.rate);
}

export function ShotSwitch() {
  const count = shotEntries.value.length,
    current = shot.value!;
  if (!takesShots.value || (shots.value.length < 2 && !count && !editsShot.value)) return null;
  const step = (icon: "previous" | "next", index: number) => (
    <Button
      icon={icon}
      label={t(`shot_${icon}`)}
      onClick={() => seek(shotAt(shots.value, index)?.first ?? current.first)}
    />
  );
  function reset(entries: ShotOptions[]) {
    document.querySelector<HTMLElement>(".shot-switch :checked")!.focus(); // the button can't keep it
    setEntries(entries);
  }
  return (
    <div class="shot-switch row" role="group" aria-label={t("shots")}>
      <Choice name="scope" checked={!editsShot.value} onChange={() => chooseShot()}>
        {t("shot_all")}
      </Choice>
      <Choice name="scope" checked={editsShot.value} onChange={() => chooseShot(frame.value)}>
        {t("shot_this")}
      </Choice>
      {editsShot.value ? (
        <>
          <span class="steps">
            {step("previous", current.first - 1)}
            <span class="quiet" role="status">
              {shotName()}
            </span>
            {step("next", current.end)}
          </span>
          {/* It is always there, so that the first change doesn't move the slider that makes it. */}
          <Button
            class="chip reset"
            icon="reset"
            label={t("shot_reset")}
            disabled={!shotEntry.value}
            onClick={() => reset(otherEntries())}
          >
            <span class="wide">{t("shot_reset_short")}</span>
          </Button>
        </>
      ) : (
        count > 0 && <Button onClick={() => reset([])}>{t("shots_reset", { n: count })}</Button>
      )}
    </div>
  );
}
