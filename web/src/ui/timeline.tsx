/** The timeline: a filmstrip with the playhead, trim handles, and marks for cuts and painted keyframes. */
import { signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Source } from "./backend.ts";
import { Button, focusSlider } from "./controls.tsx";
import { entryOf, type Shot } from "./cuts.ts";
import { frameFrom, type Key, parseTime, positionOf, t, timecode } from "./i18n.ts";
import { frameOf } from "./keyframe-edits.ts";
import { isMovable, KeyframeMark, receiveCard } from "./keyframe-marks.tsx";
import { ObjectSpans } from "./object-tracking.tsx";
import { canPlay, motion, movePlayhead, muted, seek, togglePlayback, view, zoomed } from "./playback.ts";
import { repairAt } from "./single-frame.tsx";
import {
  backend,
  chooseShot,
  clip,
  editsShot,
  frame,
  isFindingShot,
  options,
  playing,
  rangeOf,
  setOptions,
  shot,
  shotEntries,
  shots,
  source,
  supports,
  trimTo,
  trip,
} from "./state.ts";
import { Thumbnail } from "./thumbnail.tsx";

const STRIP_HEIGHT_PX = 44,
  MOST_THUMBNAILS = 12;
/** Pixels that a cut needs on average to get a button. With less, the buttons would cover each other. */
const CUT_BUTTON_PX = 24;
/** Seconds of an excerpt. */
const EXCERPT_S = 10;

export const fullscreen = signal(false);

const position = (index: number, { frames }: Source) => `${(100 * index) / frames}%`;
/** By its centre, so that a minimum width widens it on both sides. */
const span = ({ first, end }: Shot, of: Source) =>
  `left:${position((first + end) / 2, of)};translate:-50%;width:${position(end - first, of)}`;

/** The cuts, and the shots that have their own options. There can be hundreds, so it doesn't follow the playhead. */
function ShotMarks({ of }: { of: Source }) {
  const box = useRef<HTMLDivElement>(null),
    width = useSignal(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => (width.value = box.current!.clientWidth));
    observer.observe(box.current!);
    return () => observer.disconnect();
  }, []);
  const cuts = shots.value.slice(1).map(({ first }) => first),
    edited = shots.value.filter(one => entryOf(one, shotEntries.value, of));
  // Page Up and Page Down reach these buttons.
  const button = (kind: "mark_cut" | "mark_shot", index: number, style: string) => (
    <Button
      class={`mark ${kind}`}
      style={style}
      tabIndex={-1}
      label={t(kind, { time: timecode(index, of.rate) })}
      onClick={() => {
        seek(index);
        if (kind === "mark_shot") chooseShot(index);
      }}
    />
  );
  return (
    <div class="shot-marks" ref={box}>
      {cuts.map(index =>
        cuts.length * CUT_BUTTON_PX > width.value ? (
          <i class="tick" style={`left:${position(index, of)}`} />
        ) : (
          button("mark_cut", index, `left:${position(index, of)}`)
        ),
      )}
      {edited.map(one => button("mark_shot", one.first, span(one, of)))}
    </div>
  );
}

function Filmstrip({ of }: { of: Source }) {
  const box = useRef<HTMLDivElement>(null),
    count = useSignal(0);
  useLayoutEffect(() => {
    count.value = Math.min(
      of.frames,
      MOST_THUMBNAILS,
      Math.ceil((box.current!.clientWidth / STRIP_HEIGHT_PX) * (of.height / of.width)),
    );
  }, []);
  // If each shot can have a thumbnail, none spans a cut, so a click selects the shot that it shows.
  const showsShots = shots.value.length <= MOST_THUMBNAILS && shots.value.every(one => !one.unsearched.length);
  const cells = (showsShots ? shots.value : [{ first: 0, end: of.frames }]).flatMap(({ first, end }) => {
    const parts = count.value && Math.max(1, Math.round((count.value * (end - first)) / of.frames)),
      length = (end - first) / parts;
    return Array.from({ length: parts }, (_, part) => ({ length, middle: Math.floor(first + (part + 0.5) * length) }));
  });
  return (
    <div class="filmstrip" ref={box} style={`grid-template-columns:${cells.map(one => `${one.length}fr`).join(" ")}`}>
      {cells.map(({ middle }) => (
        <Thumbnail of={of} frame={middle} />
      ))}
    </div>
  );
}

export function Timeline({ of }: { of: Source }) {
  const { frames, rate } = of,
    [first, end] = rangeOf(options.value, of),
    keyframes = clip.value?.painted?.keyframes;
  const { paintings } = trip.value,
    movable = paintings.filter(isMovable);
  const unbound = paintings.some(({ time }) => time === null) ? (keyframes?.times ?? []) : []; // of a job that left their frames to the back end
  const kinds: [Key, number[]][] = [
    ["mark_keyframe", unbound],
    ["mark_next", keyframes?.next != null ? [keyframes.next] : []],
  ];
  const marks = kinds.flatMap(([kind, times]) => times.map(time => ({ kind, index: Math.round(time * rate) })));

  function scrub(event: PointerEvent & { currentTarget: HTMLElement }) {
    if (event.type === "pointerdown") event.currentTarget.setPointerCapture(event.pointerId);
    const { left, width } = event.currentTarget.getBoundingClientRect();
    if (event.currentTarget.hasPointerCapture(event.pointerId))
      seek(Math.floor(((event.clientX - left) / width) * frames));
  }
  function jump(event: KeyboardEvent) {
    const stops = [
      ...shots.value.slice(1).map(one => one.first),
      ...marks.map(({ index }) => index),
      ...movable.map(one => frameOf(one)!),
    ];
    const now = frame.value;
    if (!stops.length || !["PageUp", "PageDown"].includes(event.key)) return;
    event.preventDefault();
    seek(
      event.key === "PageUp"
        ? Math.min(frames, ...stops.filter(index => index > now))
        : Math.max(0, ...stops.filter(index => index < now)),
    );
  }
  const handle = (name: "trim_start" | "trim_end", value: number) => (
    <input
      type="range"
      class={`handle ${name}`}
      max={frames}
      value={value}
      aria-label={t(name)}
      aria-valuetext={timecode(value, rate)}
      onInput={({ currentTarget: input }) => {
        const isStart = name === "trim_start",
          to = isStart ? Math.min(input.valueAsNumber, end - 1) : Math.max(input.valueAsNumber, first + 1);
        input.valueAsNumber = to;
        setOptions(isStart ? trimTo(to, end, of) : trimTo(first, to, of));
        movePlayhead(isStart ? to : to - 1);
      }}
    />
  );
  return (
    <div
      class="timeline"
      style={`--first:${position(first, of)};--end:${position(end, of)};--at:${position(frame.value + 0.5, of)}`}
      onDragOver={event => receiveCard(event, of)}
      onDrop={event => receiveCard(event, of)}
    >
      <div class="track" onPointerDown={scrub} onPointerMove={scrub} onClick={focusSlider}>
        <Filmstrip key={of.id} of={of} />
        {motion.value && (
          <i
            class="rendered"
            style={`left:${position(motion.value.first, of)};width:${position(motion.value.count, of)}`}
          />
        )}
        <ObjectSpans of={of} />
        {editsShot.value && !isFindingShot.value && <i class="chosen-shot" style={span(shot.value!, of)} />}
        <input
          type="range"
          max={frames - 1}
          value={frame.value}
          aria-label={t("frame")}
          aria-valuetext={timecode(frame.value, rate)}
          onKeyDown={jump}
          onInput={event => seek(event.currentTarget.valueAsNumber)}
        />
        <i class="playhead" />
      </div>
      {supports("start") && (
        <>
          {handle("trim_start", first)}
          {handle("trim_end", end)}
        </>
      )}
      <ShotMarks of={of} />
      {marks.map(({ kind, index }) => (
        <Button
          class={`mark ${kind}`}
          style={`left:${position(index + 0.5, of)}`}
          label={t(kind, { time: timecode(index, rate) })}
          onClick={() => (kind === "mark_next" ? repairAt : seek)(index)}
        />
      ))}
      {movable
        .toSorted((one, other) => one.image.localeCompare(other.image))
        .map(one => (
          // reordering would take the focus from a moved one
          <KeyframeMark key={one.image} painting={one} of={of} />
        ))}
    </div>
  );
}

export function Transport() {
  const of = source.value;
  return (
    <div class="transport">
      {of && of.frames > 1 && <VideoControls of={of} />}
      {view.value === "result" && !of!.isImage && (
        <Button
          icon="audio"
          label={t("audio")}
          aria-pressed={!muted.value}
          onClick={() => (muted.value = !muted.value)}
        />
      )}
      <Button
        class="tool actual"
        title={t("actual_size")}
        aria-pressed={zoomed.value}
        onClick={() => (zoomed.value = !zoomed.value)}
      >
        100 %
      </Button>
      <Button
        icon="fullscreen"
        label={t("full_screen")}
        aria-pressed={fullscreen.value}
        onClick={() => (fullscreen.value = !fullscreen.value)}
      />
    </div>
  );
}

/** Goes to a typed time at once. Only the back end knows the frames of a variable rate, so it may correct that. */
async function seekTime(text: string, of: Source): Promise<void> {
  const estimate = frameFrom(parseTime(text, of.rate), of.rate),
    countsFrames = /f|(:.*){3}/.test(text);
  if (estimate >= 0) seek(estimate);
  if (!countsFrames) return;
  const before = frame.value,
    seconds = await backend.seconds?.(of, text).catch(() => undefined); // beyond the end, the estimate stays
  if (seconds === undefined || source.value !== of || frame.value !== before) return;
  // The stage shows the first frame from the playhead on, so that must not lie after the frame's start.
  const index = Math.floor(positionOf(seconds, of.rate));
  if (index !== before) seek(index);
}

function VideoControls({ of }: { of: Source }) {
  const { frames, rate } = of,
    [first, end] = rangeOf(options.value, of),
    draft = useSignal<string | null>(null);
  const trim = (from: number, to: number) => setOptions(trimTo(from, to, of)),
    excerpt = Math.round(EXCERPT_S * rate);
  function enter() {
    void seekTime(draft.value ?? "", of);
    draft.value = null;
  }
  function takeExcerpt() {
    const from = Math.min(frame.value, frames - excerpt);
    trim(from, from + excerpt);
  }
  return (
    <>
      {canPlay() && (
        <Button
          class="tool play"
          icon={playing.value ? "pause" : "play"}
          label={t(playing.value ? "pause" : "play")}
          onClick={togglePlayback}
        />
      )}
      <Button class="tool wide" icon="previous" label={t("previous_frame")} onClick={() => seek(frame.value - 1)} />
      <input
        class="timecode"
        aria-label={t("timecode")}
        inputMode="decimal"
        value={draft.value ?? timecode(frame.value, rate)}
        onFocus={() => (playing.value = false)}
        onInput={event => (draft.value = event.currentTarget.value)}
        onChange={enter}
        onBlur={enter}
      />
      <Button class="tool wide" icon="next" label={t("next_frame")} onClick={() => seek(frame.value + 1)} />
      <span class="trim">
        {supports("start") && (
          <>
            <Button
              class="tool wide"
              icon="trimStart"
              label={t("start_here")}
              onClick={() => trim(frame.value, end > frame.value ? end : frames)}
            />
            <Button
              class="tool wide"
              icon="trimEnd"
              label={t("end_here")}
              onClick={() => trim(first <= frame.value ? first : 0, frame.value + 1)}
            />
            {end - first < frames && (
              <span class="badge narrow trim-times">
                {t("from_to", { from: timecode(first, rate), to: timecode(end, rate) })}
              </span>
            )}
            {frames > 1.2 * excerpt && (frame.value !== first || end - first !== excerpt) && (
              <Button onClick={takeExcerpt}>{t("excerpt", { n: EXCERPT_S })}</Button>
            )}
            {end - first < frames && <Button onClick={() => trim(0, frames)}>{t("whole_video")}</Button>}
          </>
        )}
      </span>
    </>
  );
}
