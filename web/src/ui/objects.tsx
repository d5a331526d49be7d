/** The panel of the objects: their list, the tools that select one, and what is done with it. */
import { useEffect } from "preact/hooks";
import type { Failure, Source } from "./backend.ts";
import { Button, Choice, Group, Icon, ProgressLine, Swatches } from "./controls.tsx";
import { Alert } from "./errors.tsx";
import { type Key, t, timecode } from "./i18n.ts";
import {
  change,
  changeSelection,
  entryWith,
  frameOf,
  type Listed,
  objects,
  outcome,
  refined,
  remove,
  select,
  selected,
  shotOf,
  tool,
} from "./object-edits.ts";
import { corner, isLoaded, obstacle } from "./object-picker.tsx";
import { cancelFollowing, followAgain, foundFrames, isFollowed, progress, trackingOf } from "./object-tracking.tsx";
import { movePlayhead, picking } from "./playback.ts";
import { ACTIONS, EXTENTS, needsCels, portraitOf } from "./selections.ts";
import { drawsCels, options, takesShots } from "./state.ts";
import { Thumbnail } from "./thumbnail.tsx";

const PAINTS = ["#ffffff", "#26222b", "#c0392b", "#f2c23e", "#4c9a58", "#3f7cc9", "#e58bb0"];

/** Whether the style that applies to an object draws cels. */
const hasCels = (one?: Listed) => drawsCels({ ...options.value, ...entryWith(one) });

function Tiles() {
  return (
    <div class="cast" role="group" aria-label={t("objects")}>
      <Choice class="tile" name="object" checked={!selected.value} onChange={() => select()}>
        <span class="thumbnail empty">
          <Icon name="add" />
        </span>
        <span>{t("object_new")}</span>
      </Choice>
      {objects.value.map((one, index) => (
        <Choice class="tile" name="object" checked={one === selected.value} onChange={() => select(one)}>
          <Thumbnail face={portraitOf(one.selection)} />
          <span class="hidden">{t("object_n", { n: index + 1 })}</span>
          <span>{t(`object_${one.action}`)}</span>
        </Choice>
      ))}
    </div>
  );
}

function Tools() {
  return (
    <Group label={t("object_tool")}>
      {(["pick", "add", "subtract", "box"] as const).map(name => (
        <Choice name="tool" checked={name === tool.value} onChange={() => (tool.value = name)}>
          <Icon name={name} />
          {t(`object_${name}`)}
        </Choice>
      ))}
    </Group>
  );
}

/** They are shown without an object too, so that the first click moves nothing on a phone. */
function Choices({ one }: { one?: Listed }) {
  return (
    <fieldset class="panel" disabled={!one}>
      <Group label={t("object_action")}>
        {ACTIONS.map(action => (
          <Choice
            name="action"
            title={t(`object_${action}_about`)}
            checked={action === one?.action}
            disabled={needsCels(action) && !hasCels(one)}
            onChange={() => change({ action, colour: action === "colour" ? PAINTS[0] : undefined })}
          >
            {t(`object_${action}`)}
          </Choice>
        ))}
      </Group>
      <fieldset disabled={one && !hasCels(one)}>
        <Group label={t("object_paint")}>
          <Swatches
            name="paint"
            colours={PAINTS}
            value={one?.colour}
            onChange={colour => change({ action: "colour", colour })}
          />
        </Group>
      </fieldset>
      <Group label={t("object_extent")}>
        {EXTENTS.map(extent => (
          <Choice name="extent" checked={extent === one?.selection.extent} onChange={() => changeSelection({ extent })}>
            {t(`object_${extent}`)}
          </Choice>
        ))}
      </Group>
      {takesShots.value && (
        <fieldset disabled={one && !shotOf(one)}>
          <Group label={t("object_scope")}>
            <Choice name="object-scope" checked={one?.inShot === false} onChange={() => change({ inShot: false })}>
              {t("whole_video")}
            </Choice>
            <Choice name="object-scope" checked={one?.inShot === true} onChange={() => change({ inShot: true })}>
              {t("shot_this")}
            </Choice>
          </Group>
        </fieldset>
      )}
    </fieldset>
  );
}

function hintKey(): Key {
  if (!isLoaded.value) return "objects_loading";
  if (corner.value) return "object_corner";
  if (tool.value === "box") return "object_box_about";
  if (selected.value && needsCels(selected.value.action) && !hasCels(selected.value)) return "object_no_cels";
  if (!refined.value) return selected.value ? "object_elsewhere" : "objects_about";
  if (outcome.value?.id !== refined.value.id) return "object_selecting";
  return tool.value === "add" ? "object_add_about" : `object_${refined.value.action}_about`;
}

function Following({ of }: { of: Source }) {
  const one = selected.value;
  if (progress.value)
    return (
      <>
        <span class="quiet">{t("object_following")}</span>
        <ProgressLine progress={progress.value} />
        <Button onClick={cancelFollowing}>{t("cancel")}</Button>
      </>
    );
  if (one && isFollowed(one)) {
    const frames = foundFrames(one).reduce((sum, [first, end]) => sum + end - first, 0);
    return (
      <span class="quiet" role="status">
        <i class="found" /> {t("object_found", { n: (frames / of.rate).toFixed(1) })}
      </span>
    );
  }
  return one && trackingOf(one).stopped ? (
    <>
      <span class="quiet">{t("object_unfollowed")}</span>
      <Button onClick={() => followAgain(one)}>{t("object_follow")}</Button>
    </>
  ) : null;
}

/** The engine's errors begin with the option of the command line. Their advice stays, since it says what to install. */
const withoutOption = ({ message }: Failure) =>
  new Error(message.replace(/^--object \S+: /, "").replace(/^--object/, "Selecting an object"));

export function ObjectPanel({ of }: { of: Source }) {
  const one = selected.value,
    error = obstacle.value ?? outcome.value?.error ?? (one && trackingOf(one).error);
  useEffect(() => document.getElementById("object-picker")?.focus({ preventScroll: true }), []);
  function removeSelected() {
    document.querySelector<HTMLElement>(".cast input")!.focus(); // the button can't keep it
    remove();
  }
  return (
    <section class="picker-panel object-panel panel" aria-labelledby="objects-title">
      <div class="row title">
        <h2 id="objects-title">{t("objects")}</h2>
        <Button disabled={!one} onClick={removeSelected}>
          {t("object_remove")}
        </Button>
        <Button onClick={() => (picking.value = null)}>{t("done")}</Button>
      </div>
      <Tiles />
      <Alert error={error && withoutOption(error)} />
      <div class="row last" hidden={Boolean(error)}>
        <p class="quiet" role="status">
          {t(hintKey())}
        </p>
        {one && !refined.value && (
          <Button onClick={() => movePlayhead(frameOf(one))}>
            {t("object_return", { time: timecode(frameOf(one), of.rate) })}
          </Button>
        )}
      </div>
      <div class="controls">
        <Tools />
        <Choices one={one} />
      </div>
      {!of.isImage && (
        <div class="row last">
          <Following of={of} />
        </div>
      )}
    </section>
  );
}
