/** The list of files, and the ways in which files arrive: chosen, dropped or pasted. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { addFiles, removeClip, showClip } from "./clips.ts";
import { Button, progressText } from "./controls.tsx";
import { Explanation } from "./errors.tsx";
import { addStep } from "./history.ts";
import { fileSize, t, timecode } from "./i18n.ts";
import { addKeyframes, areKeyframes } from "./round-trip.ts";
import { type Clip, clips, currentKey, rangeOf, report, updateClip } from "./state.ts";

export const ACCEPT = "video/*,image/*,.mkv,.mov,.avi,.mxf,.webm,.y4m,.tif,.tiff";
const SUFFIXES =
  /\.(mkv|mov|avi|mxf|webm|y4m|tiff?|mp4|m4v|mts|m2ts|ts|mpe?g|wmv|flv|gif|apng|webp|png|jpe?g|bmp|heic|heif|avif)$/i;

/** In a folder, other files are ignored. */
export const isMedia = (file: File) => /^(video|image)\//.test(file.type) || SUFFIXES.test(file.name);

export function acceptDrops(): void {
  const receive = (files: File[], onTile: boolean) =>
    areKeyframes(files, onTile) ? addKeyframes(files).catch(report) : addFiles(files);
  const highlight = (on: boolean) => document.body.classList.toggle("dropping", on);
  const withFiles =
    (handle: (transfer: DataTransfer, onTile: boolean) => unknown) => (event: DragEvent | ClipboardEvent) => {
      const transfer = "clipboardData" in event ? event.clipboardData : event.dataTransfer;
      if (!transfer?.types.includes("Files")) return;
      event.preventDefault();
      handle(transfer, event.target instanceof Element && event.target.closest("#keyframe-tile") !== null);
    };
  document.ondragenter = document.ondragover = withFiles(() => highlight(true));
  document.ondragleave = event => void (event.relatedTarget || highlight(false));
  document.ondrop = document.onpaste = withFiles(async ({ items, files }, onTile) => {
    highlight(false);
    const entries = [...items].flatMap(item => item.webkitGetAsEntry?.() ?? []);
    receive(
      entries.some(entry => entry.isDirectory)
        ? (await Promise.all(entries.map(filesIn))).flat().filter(isMedia)
        : [...files],
      onTile,
    );
  });
}

async function filesIn(entry: FileSystemEntry): Promise<File[]> {
  if (entry.isFile)
    return [await new Promise((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))];
  const reader = (entry as FileSystemDirectoryEntry).createReader(),
    found: FileSystemEntry[] = [];
  for (let count = -1; count < found.length;) {
    // it returns a hundred entries at a time
    count = found.length;
    found.push(...(await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject))));
  }
  found.sort((one, other) => one.name.localeCompare(other.name, undefined, { numeric: true }));
  return (await Promise.all(found.map(filesIn))).flat();
}

export function FileList() {
  const sorted = clips.value.toSorted((one, other) => Number(Boolean(one.error)) - Number(Boolean(other.error))),
    many = sorted.length > 1;
  const list = useRef<HTMLUListElement>(null);
  useLayoutEffect(
    () => void list.current!.querySelector("[data-failed=true]:last-child")?.scrollIntoView({ block: "nearest" }),
    [sorted.filter(one => one.error).length],
  );
  function remove(one: Clip) {
    addStep(removeClip(one));
    setTimeout(() => document.querySelector<HTMLElement>(".files button, #file")?.focus());
  }
  const item = (one: Clip) => (
    <li key={one.key} data-failed={Boolean(one.error)} aria-current={one.key === currentKey.value}>
      {many && (
        <input
          type="checkbox"
          checked={one.selected && !one.error}
          disabled={Boolean(one.error)}
          aria-label={t("stylize_this", { title: one.title })}
          onChange={event => updateClip(one.key, { selected: event.currentTarget.checked })}
        />
      )}
      <Button class="" onClick={() => one.key === currentKey.value || showClip(one)}>
        <strong>{one.title}</strong>{" "}
        <span class={one.source ? "quiet" : "quiet pending"}>
          {one.error
            ? many && (
                <>
                  {t("unusable")} <Explanation error={one.error} without={`${one.title}: `} />
                </>
              )
            : describe(one)}
        </span>
      </Button>
      <Button icon="close" label={t("remove_file", { title: one.title })} onClick={() => remove(one)} />
    </li>
  );
  return (
    <ul class="files" ref={list} aria-label={t("files")}>
      {sorted.map(item)}
    </ul>
  );
}

function describe(one: Clip): string {
  if (!one.source) return one.progress ? progressText(one.progress) : fileSize(one.file!.size);
  const { width, height, isImage, frames, rate } = one.source,
    [first, end] = rangeOf(one, one.source);
  const length =
    end - first < frames
      ? t("from_to", { from: timecode(first, rate), to: timecode(end, rate) })
      : `${(frames / rate).toFixed(1)} s`;
  return isImage ? `${width} × ${height}` : `${width} × ${height} · ${length}`;
}
