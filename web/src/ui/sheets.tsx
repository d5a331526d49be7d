/** What goes to the image editor: the sheets of key poses, and a prompt. */
import { signal } from "@preact/signals";
import { useLatest } from "./async.ts";
import type { Source } from "./backend.ts";
import { Button, Choice, CopyButton } from "./controls.tsx";
import { styleName, t, timecode } from "./i18n.ts";
import { TaskLine } from "./paintings.tsx";
import { rangeSeconds, requestSheets, sheets, SHORT_RANGE_S, tasks } from "./round-trip.ts";
import { SendImage } from "./send-image.tsx";
import { example } from "./single-frame.tsx";
import { backend, clip, trip, updateTrip } from "./state.ts";
import { load, store } from "./storage.ts";

const LISTED_SHOTS = 6;

const builtIn = signal<Record<"sheets" | "frames", Record<string, string>>>({ sheets: {}, frames: {} });
/** The chosen prompt, and the user's versions by name. All clips share them. */
const choice = signal(loadChoice());
addEventListener("storage", () => (choice.value = loadChoice())); // or the next change would overwrite another tab's

function loadChoice() {
  return load<{ name: string; edits: Record<string, string | undefined> }>("prompts") ?? { name: "anime", edits: {} };
}

export function SheetStep({ of }: { of: Source }) {
  const list = sheets.value;
  if (!list) {
    return (
      <div class="pose-sheet empty">
        {tasks.value.sheets ? (
          <TaskLine step="sheets" />
        ) : (
          <Button onClick={() => requestSheets()}>{t("sheet_make")}</Button>
        )}
        {rangeSeconds(clip.value!, of) > SHORT_RANGE_S && <p class="quiet">{t("sheet_long")}</p>}
      </div>
    );
  }
  const index = trip.value.sheets!.index ?? 0,
    sheet = list[index],
    many = list.length > 1,
    label = t("sheet_n", { n: index + 1, all: list.length });
  const turn = (by: number) =>
    updateTrip({ sheets: { ...trip.value.sheets!, index: (index + by + list.length) % list.length } });
  return (
    <div class="pose-sheet">
      <img
        src={backend.keyframes!.imageUrl(sheet)}
        alt={label}
        onContextMenu={markExported}
        onDragStart={markExported}
      />
      <div>
        {many && (
          <div class="pager">
            <Button icon="previous" label={t("sheet_previous")} onClick={() => turn(-1)} />
            <span role="status">{label}</span>
            <Button icon="next" label={t("sheet_next")} onClick={() => turn(1)} />
          </div>
        )}
        <SendImage
          kind="sheet"
          url={backend.keyframes!.imageUrl(sheet)}
          onSend={markExported}
          name={`${of.title.replace(/\.\w+$/, "")}-sheet${many ? `-${index + 1}` : ""}.png`}
        />
        <p class="quiet">{t(many ? "sheet_about_many" : "sheet_about")}</p>
      </div>
    </div>
  );
}

const markExported = () => updateTrip({ exported: true });

export function MissingShots({ of: { rate } }: { of: Source }) {
  const { missing = [], completeCount } = (sheets.value && trip.value.sheets) ?? {};
  if (!missing.length) return null;
  const times =
    missing
      .slice(0, LISTED_SHOTS)
      .map(time => timecode(Math.round(time * rate), rate))
      .join(", ") + (missing.length > LISTED_SHOTS ? ", …" : "");
  return (
    <p class="missing" role="status">
      {t("sheet_missing", { times })}{" "}
      {completeCount ? (
        <Button class="link" onClick={() => requestSheets(completeCount)}>
          {t("sheet_complete")}
        </Button>
      ) : (
        t("sheet_long")
      )}
    </p>
  );
}

export function PromptStep() {
  const { single } = trip.value,
    { edits } = choice.value,
    name = single && example.value ? "example" : choice.value.name,
    key = single ? `frame ${name}` : name;
  const prompt = edits[key] ?? builtIn.value[single ? "frames" : "sheets"][name] ?? "",
    { prompts } = backend.keyframes!;
  const change = (changes: Partial<typeof choice.value>) =>
    store("prompts", (choice.value = { ...choice.value, ...changes }));
  const edit = (text?: string) => change({ edits: { ...edits, [key]: text } });
  useLatest(async () => (builtIn.value = { sheets: await prompts("sheets"), frames: await prompts("frames") }), []);
  return (
    <>
      {name === "example" ? (
        <p class="quiet">{t("prompt_example")}</p>
      ) : (
        <div class="row" role="group" aria-label={t("style")}>
          {Object.keys(builtIn.value.sheets).map(one => (
            <Choice name="prompt" checked={one === name} onChange={() => change({ name: one })}>
              {styleName(one)}
            </Choice>
          ))}
        </div>
      )}
      <div class="prompt">
        <textarea
          rows={3}
          aria-label={t("prompt")}
          spellcheck={false}
          value={prompt}
          onInput={event => edit(event.currentTarget.value)}
        />
        <div>
          <CopyButton class="chip solid" icon="copy" text={prompt}>
            {t("prompt_copy")}
          </CopyButton>
          {edits[key] !== undefined && <Button onClick={() => edit()}>{t("reset")}</Button>}
        </div>
      </div>
    </>
  );
}
