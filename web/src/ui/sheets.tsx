/** What goes to the image editor: the sheets of key poses, and a prompt. */
import { computed, signal, useSignal } from "@preact/signals";
import { useLatest } from "./async.ts";
import type { Source } from "./backend.ts";
import { Button, Choice, CopyButton, download, Icon, useConfirmation } from "./controls.tsx";
import { styleName, t } from "./i18n.ts";
import { TaskLine } from "./paintings.tsx";
import { rangeSeconds, requestSheets, sheets, SHORT_RANGE_S, tasks, trip, updateTrip } from "./round-trip.ts";
import { backend, clip } from "./state.ts";
import { load, store } from "./storage.ts";

const builtIn = signal<Record<string, string>>({});
/** The chosen prompt, and the user's versions by name. All clips share them. */
const choice = signal(load<{ name: string; edits: Record<string, string | undefined> }>("prompts") ?? { name: "anime", edits: {} });
const prompt = computed(() => choice.value.edits[choice.value.name] ?? builtIn.value[choice.value.name] ?? "");

export function SheetStep({ of }: { of: Source }) {
  const list = sheets.value;
  if (!list) {
    return (
      <div class="pose-sheet empty">
        {tasks.value.sheets ? <TaskLine step="sheets" /> : <Button onClick={requestSheets}>{t("sheet_make")}</Button>}
        {rangeSeconds(clip.value!, of) > SHORT_RANGE_S && <p class="quiet">{t("sheet_long")}</p>}
      </div>
    );
  }
  const index = trip.value.sheets!.index ?? 0, sheet = list[index], many = list.length > 1, label = t("sheet_n", { n: index + 1, all: list.length });
  const turn = (by: number) => updateTrip({ sheets: { ...trip.value.sheets!, index: (index + by + list.length) % list.length } });
  return (
    <div class="pose-sheet">
      <img src={backend.keyframes!.imageUrl(sheet)} alt={label} onContextMenu={markExported} onDragStart={markExported} />
      <div>
        {many && (
          <div class="pager">
            <Button icon="previous" label={t("sheet_previous")} onClick={() => turn(-1)} /><span role="status">{label}</span>
            <Button icon="next" label={t("sheet_next")} onClick={() => turn(1)} />
          </div>
        )}
        <SheetButtons key={sheet} sheet={sheet} name={`${of.title.replace(/\.\w+$/, "")}-sheet${many ? `-${index + 1}` : ""}.png`} />
        <p class="quiet">{t(many ? "sheet_about_many" : "sheet_about")}</p>
      </div>
    </div>
  );
}

const markExported = () => updateTrip({ exported: true });

/** Browsers copy and share images only over HTTPS and on localhost. A download always works. */
function SheetButtons({ sheet, name }: { sheet: string; name: string }) {
  const url = backend.keyframes!.imageUrl(sheet), file = useSignal<File | null>(null), [copied, confirm] = useConfirmation();
  const type = "image/png", isPhone = matchMedia("(pointer: coarse)").matches;
  const canShare = isPhone && navigator.canShare?.({ files: [new File([], name, { type })] }), canCopy = !isPhone && "ClipboardItem" in window;
  useLatest(async () => { // in advance, because Safari allows both only at the moment of the click
    const response = await fetch(url);
    if (response.ok) file.value = new File([await response.blob()], name, { type });
  }, []);
  async function send() {
    markExported();
    const sent = canShare ? navigator.share({ files: [file.value!] }) : navigator.clipboard.write([new ClipboardItem({ [type]: file.value! })]).then(confirm);
    await sent.catch((error: Error) => error.name === "AbortError" || download(url, name));
  }
  const label = t("sheet_download"), link = { href: url, download: name, onClick: markExported };
  if (!canShare && !canCopy) return <a class="chip solid" {...link}><Icon name="download" />{label}</a>;
  return (
    <div class="row">
      <Button class="chip solid" icon={canShare ? "share" : "copy"} disabled={!file.value} onClick={send}>{t(canShare ? "sheet_share" : copied ? "copied" : "sheet_copy")}</Button>
      <a class="tool" title={label} aria-label={label} {...link}><Icon name="download" /></a>
    </div>
  );
}

export function PromptStep() {
  const { name, edits } = choice.value, change = (changes: Partial<typeof choice.value>) => store("prompts", (choice.value = { ...choice.value, ...changes }));
  const edit = (text?: string) => change({ edits: { ...edits, [name]: text } });
  useLatest(async () => (builtIn.value = await backend.keyframes!.prompts()), []);
  return (
    <>
      <div class="row" role="group" aria-label={t("style")}>
        {Object.keys(builtIn.value).map(one => <Choice name="prompt" checked={one === name} onChange={() => change({ name: one })}>{styleName(one)}</Choice>)}
      </div>
      <div class="prompt">
        <textarea rows={3} aria-label={t("prompt")} spellcheck={false} value={prompt.value} onInput={event => edit(event.currentTarget.value)} />
        <div>
          <CopyButton class="chip solid" icon="copy" text={prompt.value}>{t("prompt_copy")}</CopyButton>
          {edits[name] !== undefined && <Button onClick={() => edit()}>{t("reset")}</Button>}
        </div>
      </div>
    </>
  );
}
