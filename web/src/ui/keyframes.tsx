/** The tile for the round trip through an image editor, and the panel with its three steps. */
import type { Options, Source } from "./backend.ts";
import { Button, Choice, Group, Icon } from "./controls.tsx";
import { noteText } from "./errors.tsx";
import { styleName, t, timecode } from "./i18n.ts";
import { PaintingsStep } from "./paintings.tsx";
import { inspected, seek } from "./playback.ts";
import { openTrip, removePaintings, trip, updateTrip } from "./round-trip.ts";
import { PromptStep, SheetStep } from "./sheets.tsx";
import { backend, clip, frame, options, optionsOf, setOptions, timeOf } from "./state.ts";

/** Saved frames whose times are remembered. */
const REMEMBERED = 20;

export function KeyframeTile() {
  const first = trip.value.paintings.find(({ problem }) => !problem), inUse = Boolean(options.value.painted);
  return (
    <Button id="keyframe-tile" class={inUse ? "tile chosen" : "tile"} aria-current={inUse} onClick={openTrip}>
      {first ? <img class="thumbnail" src={backend.keyframes!.imageUrl(first.aligned ?? first.image)} alt="" /> : <span class="thumbnail"><Icon name="redraw" /></span>}
      <b class="wide">{t("trip_title")}<Icon name="next" /></b><span class="narrow">{t("trip_tile")}</span>
    </Button>
  );
}

export function KeyframePanel({ of }: { of: Source }) {
  const { paintings } = trip.value;
  return (
    <section class="round-trip" aria-labelledby="trip-title">
      <div class="heading">
        <Button icon="previous" label={t("trip_back")} onClick={() => ((inspected.value = null), updateTrip({ open: false }))} />
        <h2 id="trip-title">{t("trip_title")}</h2>
      </div>
      <ol>
        <li><h3>{t("trip_sheet")}</h3><SheetStep of={of} /><p class="quiet">{t("trip_privacy")}</p></li>
        <li><h3>{t("trip_prompt")}</h3><PromptStep /></li>
        <li>
          <h3>{t("trip_result")}</h3>
          {paintings.length > 1 && <Button class="link quiet clear" onClick={() => removePaintings(paintings)}>{t("keyframe_clear")}</Button>}
          <PaintingsStep of={of} />
          <Propagation />
        </li>
      </ol>
      <SingleFrame of={of} />
      <Notes />
    </section>
  );
}

/** A layer always follows the optical flow, so its only choice is what shows through. */
function Propagation() {
  const { painted } = clip.value!, { paintings, propagation } = trip.value, { style } = optionsOf(undefined);
  if (painted?.keyframes?.transparent) {
    return <div class="row"><Choice checked={!painted.active} onChange={on => setOptions({ style: on ? style : "painted" })}>{t("keyframe_over", { style: styleName(style) })}</Choice></div>;
  }
  if (!paintings.length) return null;
  return (
    <Group label={t("propagation")}>
      {([null, "cels", "flow"] as const).map(name => (
        <Choice name="propagation" title={t(`propagation_${name ?? "auto"}_about`)} checked={name === propagation} onChange={() => updateTrip({ propagation: name })}>
          {t(`propagation_${name ?? "auto"}`)}
        </Choice>
      ))}
    </Group>
  );
}

/** The frame's time is remembered, because editors and the clipboard drop a file's name and metadata. */
function SingleFrame({ of }: { of: Source }) {
  const current = clip.value!, at = timeOf(frame.value, of), time = current.painted?.keyframes?.next, next = time == null ? null : Math.round(time * of.rate);
  const remember = () => updateTrip({ exported: true, savedTimes: [at, ...trip.value.savedTimes.filter(other => other !== at)].slice(0, REMEMBERED) });
  const link = (text: string, style?: Options) => <a class="chip" href={backend.keyframes!.frameUrl(of, at, style)} download="" onClick={remember}>{text}</a>;
  return (
    <div class="single-frame">
      {next === null ? <p class="quiet">{t("keyframe_single")}</p> : <Button class="link next" onClick={() => seek(next)}>{t("mark_next", { time: timecode(next, of.rate) })}</Button>}
      <div class="row">{link(t("keyframe_save"))}{link(t("keyframe_save_stylized"), optionsOf({ ...current, painted: undefined }))}</div>
    </div>
  );
}

function Notes() {
  const notes = clip.value!.painted?.notes ?? [];
  return notes.length ? <details class="quiet"><summary>{t("details")}</summary>{notes.map(text => <p lang="en">{noteText({ text }, options.value)}</p>)}</details> : null;
}
