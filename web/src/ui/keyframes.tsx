/** The tile for the round trip through an image editor, and the panel with its three steps. */
import type { Source } from "./backend.ts";
import { Button, Choice, Group, Icon } from "./controls.tsx";
import { noteText } from "./errors.tsx";
import { styleName, t } from "./i18n.ts";
import { removePaintings } from "./keyframe-edits.ts";
import { PaintingsStep } from "./paintings.tsx";
import { inspected } from "./playback.ts";
import { openTrip } from "./round-trip.ts";
import { MissingShots, PromptStep, SheetStep } from "./sheets.tsx";
import { FrameStep, SaveFrame } from "./single-frame.tsx";
import { backend, clip, options, optionsOf, setOptions, trip, updateTrip } from "./state.ts";

export function KeyframeTile() {
  const first = trip.value.paintings.find(({ problem }) => !problem),
    inUse = Boolean(options.value.painted);
  return (
    <Button id="keyframe-tile" class={inUse ? "tile chosen" : "tile"} aria-current={inUse} onClick={openTrip}>
      {first ? (
        <img class="thumbnail" src={backend.keyframes!.imageUrl(first.aligned ?? first.image)} alt="" />
      ) : (
        <span class="thumbnail">
          <Icon name="redraw" />
        </span>
      )}
      <b class="wide">
        {t("trip_title")}
        <Icon name="next" />
      </b>
      <span class="narrow">{t("trip_tile")}</span>
    </Button>
  );
}

export function KeyframePanel({ of }: { of: Source }) {
  const { paintings, single = false } = trip.value;
  return (
    <section class="round-trip" aria-labelledby="trip-title">
      <div class="heading">
        <Button
          icon="previous"
          label={t("trip_back")}
          onClick={() => ((inspected.value = null), updateTrip({ open: false }))}
        />
        <h2 id="trip-title">{t("trip_title")}</h2>
      </div>
      <ol>
        <li>
          <div class="subject">
            <h3 id="trip-subject">{t("trip_send")}</h3>
            <div class="row" role="group" aria-labelledby="trip-subject">
              {[false, true].map(one => (
                <Choice name="subject" checked={one === single} onChange={() => updateTrip({ single: one })}>
                  {t(one ? "trip_frame" : "trip_sheet")}
                </Choice>
              ))}
            </div>
          </div>
          {single ? (
            <FrameStep of={of} />
          ) : (
            <>
              <SheetStep of={of} />
              <MissingShots of={of} />
            </>
          )}
          <p class="quiet">{t("trip_privacy")}</p>
        </li>
        <li>
          <h3>{t("trip_prompt")}</h3>
          <PromptStep />
        </li>
        <li>
          <h3>{t("trip_result")}</h3>
          {paintings.length > 1 && (
            <Button class="link quiet clear" onClick={() => removePaintings(paintings)}>
              {t("keyframe_clear")}
            </Button>
          )}
          <PaintingsStep of={of} />
          <Propagation />
        </li>
      </ol>
      <SaveFrame of={of} />
      <Notes />
    </section>
  );
}

/** A layer always follows the optical flow, so its only choice is what shows through. */
function Propagation() {
  const { painted } = clip.value!,
    { paintings, propagation } = trip.value,
    { style } = optionsOf(undefined);
  if (painted?.keyframes?.transparent) {
    return (
      <div class="row">
        <Choice checked={!painted.active} onChange={on => setOptions({ style: on ? style : "painted" })}>
          {t("keyframe_over", { style: styleName(style) })}
        </Choice>
      </div>
    );
  }
  if (!paintings.length) return null;
  return (
    <Group label={t("propagation")}>
      {([null, "cels", "flow"] as const).map(name => (
        <Choice
          name="propagation"
          title={t(`propagation_${name ?? "auto"}_about`)}
          checked={name === propagation}
          onChange={() => updateTrip({ propagation: name })}
        >
          {t(`propagation_${name ?? "auto"}`)}
        </Choice>
      ))}
    </Group>
  );
}

function Notes() {
  const notes = clip.value!.painted?.notes ?? [];
  return notes.length ? (
    <details class="quiet">
      <summary>{t("details")}</summary>
      {notes.map(text => (
        <p lang="en">{noteText({ text }, options.value)}</p>
      ))}
    </details>
  ) : null;
}
