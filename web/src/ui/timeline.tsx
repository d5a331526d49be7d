/** The timeline: a filmstrip with the playhead, trim handles, and marks for cuts and painted keyframes. */
import { signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Source } from "./backend.ts";
import { Button, focusSlider } from "./controls.tsx";
import { type Key, parseTimecode, t, timecode } from "./i18n.ts";
import { frameOf } from "./keyframe-edits.ts";
import { isMovable, KeyframeMark, receiveCard } from "./keyframe-marks.tsx";
import { canPlay, motion, muted, seek, togglePlayback, view, zoomed } from "./playback.ts";
import { repairAt } from "./single-frame.tsx";
import {
  backend,
  clip,
  frame,
  isBusy,
  jobs,
  options,
  playing,
  rangeOf,
  setOptions,
  source,
  supports,
  trimTo,
  trip,
} from "./state.ts";
import { inBackground, Thumbnail } from "./thumbnail.tsx";

const STRIP_HEIGHT_PX = 44,
  MOST_THUMBNAILS = 12;
/** Seconds of video that one request searches for cuts, and that are searched in all: every frame has to be decoded. */
const CUT_CHUNK_S = 5,
  CUT_LIMIT_S = 600;
/** Seconds of an excerpt. */
const EXCERPT_S = 10;

export const fullscreen = signal(false);
/** By source: the cuts found so far, and up to which time. */
const cuts = signal<Record<string, { times: number[]; until: number }>>({});

function useCuts(of: Source): number[] {
  const { times = [], until = 0 } = cuts.value[of.id] ?? {},
    paused = jobs.value.some(isBusy) || motion.value !== null;
  useLatest(
    async signal => {
      if (paused || !backend.cuts || until >= Math.min(CUT_LIMIT_S, (of.frames - 1) / of.rate)) return;
      await inBackground(signal, async () => {}); // thumbnails first
      const found = signal.aborted ? null : await backend.cuts(of, until, until + CUT_CHUNK_S).catch(() => null);
      if (found) cuts.value = { ...cuts.value, [of.id]: { times: [...times, ...found], until: until + CUT_CHUNK_S } };
    },
    [of.id, until, paused],
    until ? 0 : 500,
  );
  return times;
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
  const frames = Array.from({ length: count.value }, (_, index) =>
    Math.floor(((index + 0.5) * of.frames) / count.value),
  );
  return (
    <div class="filmstrip" ref={box}>
      {frames.map(index => (
        <Thumbnail of={of} frame={index} />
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
    ["mark_cut", useCuts(of)],
    ["mark_keyframe", unbound],
    ["mark_next", keyframes?.next != null ? [keyframes.next] : []],
  ];
  const marks = kinds.flatMap(([kind, times]) => times.map(time => ({ kind, index: Math.round(time * rate) })));
  const position = (index: number) => `${(100 * index) / frames}%`;

  function scrub(event: PointerEvent & { currentTarget: HTMLElement }) {
    if (event.type === "pointerdown") event.currentTarget.setPointerCapture(event.pointerId);
    const { left, width } = event.currentTarget.getBoundingClientRect();
    if (event.currentTarget.hasPointerCapture(event.pointerId))
      seek(Math.floor(((event.clientX - left) / width) * frames));
  }
  function jump(event: KeyboardEvent) {
    const stops = [...marks.map(({ index }) => index), ...movable.map(one => frameOf(one)!)],
      now = frame.value;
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
        seek(isStart ? to : to - 1);
      }}
    />
  );
  return (
    <div
      class="timeline"
      style={`--first:${position(first)};--end:${position(end)};--at:${position(frame.value + 0.5)}`}
      onDragOver={event => receiveCard(event, of)}
      onDrop={event => receiveCard(event, of)}
    >
      <div class="track" onPointerDown={scrub} onPointerMove={scrub} onClick={focusSlider}>
        <Filmstrip key={of.id} of={of} />
        {motion.value && (
          <i class="rendered" style={`left:${position(motion.value.first)};width:${position(motion.value.count)}`} />
        )}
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
      {marks.map(({ kind, index }) => (
        // a video can have hundreds of cuts: Page Up and Page Down reach them
        <Button
          class={`mark ${kind}`}
          style={`left:${position(kind === "mark_cut" ? index : index + 0.5)}`}
          tabIndex={kind === "mark_cut" ? -1 : 0}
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

function VideoControls({ of }: { of: Source }) {
  const { frames, rate } = of,
    [first, end] = rangeOf(options.value, of),
    draft = useSignal<string | null>(null);
  const trim = (from: number, to: number) => setOptions(trimTo(from, to, of)),
    excerpt = Math.round(EXCERPT_S * rate);
  function enter() {
    const index = parseTimecode(draft.value ?? "", rate);
    draft.value = null;
    if (index >= 0) seek(index);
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
