/** Keyframe painting: a frame is saved, painted over and uploaded, and the painting is propagated through the clip. */
import { signal, useSignal } from "@preact/signals";
import { useLatest } from "./async.ts";
import type { Options, Progress, Source } from "./backend.ts";
import { openFile } from "./clips.ts";
import { Button, FileButton, ProgressLine } from "./controls.tsx";
import { t, timecode } from "./i18n.ts";
import { seek, stop, togglePlayback } from "./playback.ts";
import { backend, type Clip, clip, currentKey, failure, frame, optionsOf, revision, source, timeOf, updateClip } from "./state.ts";
import { Thumbnail } from "./thumbnail.tsx";

const isOpen = signal(false);
/** The propagation that runs or ran last. */
const task = signal<{ key: number; controller: AbortController; progress?: Progress; notes: string[] } | null>(null);

/** While the panel is open, images that are dropped or pasted are keyframes. */
export const areKeyframes = (files: File[]) =>
  isOpen.value && source.value?.isImage === false && files.every(({ name }) => /\.(png|jpe?g|webp|tiff?|bmp)$/i.test(name));

export async function addKeyframes(files: File[]): Promise<void> {
  const target = clip.value!, images = new Set(target.painted?.images);
  for (const file of files) images.add((await openFile(file, { keyframe: true })).id);
  await propagate(target, [...images]);
}

/** Shows the clip in motion as soon as the seconds in view are done. */
async function propagate(target: Clip, images: string[]): Promise<void> {
  const { key } = target, controller = new AbortController(), of = target.source!;
  task.value?.controller.abort();
  [task.value, failure.value] = [null, null];
  if (!images.length) return updateClip(key, { painted: undefined });
  task.value = { key, controller, progress: { fraction: null, label: t("keyframe_locating") }, notes: [] };
  let started = false;
  const options = optionsOf({ ...target, painted: { images, active: true } });
  try {
    await backend.keyframes!.propagate(of, timeOf(frame.value, of), options, controller.signal, ({ keyframes, notes, ...progress }) => {
      if (controller.signal.aborted) return;
      task.value = { key, controller, progress, notes };
      if (!keyframes || (started && progress.fraction !== 1)) return;
      updateClip(key, { painted: { images, keyframes, active: started ? Boolean(clip.value?.painted?.active) : !keyframes.transparent } });
      revision.value++;
      if (!started && key === currentKey.value) stop(), togglePlayback();
      started = true;
    });
  } catch (error) {
    if (!controller.signal.aborted) throw error;
  } finally {
    if (task.value?.controller === controller) task.value = { ...task.value, progress: undefined };
  }
}

function Painting({ id, label }: { id: string; label: string }) {
  const image = useSignal<Source | undefined>(undefined);
  useLatest(async () => (image.value = await backend.find?.(id).catch(() => undefined)), [id]);
  return image.value ? <Thumbnail of={image.value} frame={0} label={label} /> : null;
}

export function KeyframePanel({ of }: { of: Source }) {
  const current = clip.value!, { images = [], keyframes } = current.painted ?? {}, running = task.value?.key === current.key ? task.value : null;
  const next = keyframes?.next == null ? null : Math.round(keyframes.next * of.rate);
  const frameUrl = (options?: Options) => backend.keyframes!.frameUrl(of, timeOf(frame.value, of), options);
  return (
    <details open={isOpen.value} onToggle={event => (isOpen.value = event.currentTarget.open)}>
      <summary>{t("keyframe_title")}</summary>
      <div class="panel">
        <p>{t("keyframe_about")}</p>
        <ol class="steps">
          <li>
            <div class="row">
              <a class="chip" href={frameUrl()} download="">{t("keyframe_save")}</a>
              <a class="chip" href={frameUrl(optionsOf({ ...current, painted: undefined }))} download="">{t("keyframe_save_stylized")}</a>
            </div>
          </li>
          <li>{t("keyframe_paint")} {t("keyframe_layer")}</li>
          <li><FileButton id="keyframe-file" accept="image/*" multiple onFiles={addKeyframes}>{t("keyframe_upload")}</FileButton></li>
        </ol>
        {images.length > 0 && (
          <ul class="row paintings" aria-label={t("keyframe_list")}>
            {images.map((id, index) => (
              <li key={id}>
                <Painting id={id} label={t("keyframe_n", { n: index + 1 })} />
                <Button icon="close" label={t("keyframe_remove", { n: index + 1 })} onClick={() => propagate(current, images.filter(other => other !== id))} />
              </li>
            ))}
          </ul>
        )}
        {running?.progress && <div class="row"><ProgressLine progress={running.progress} /><Button onClick={() => running.controller.abort()}>{t("cancel")}</Button></div>}
        <p class="quiet" role="status">{running?.notes.join(" · ")}</p>
        {next !== null && <div><Button onClick={() => seek(next)}>{t("mark_next", { time: timecode(next, of.rate) })}</Button></div>}
        {keyframes && <p>{t("keyframe_more")}</p>}
      </div>
    </details>
  );
}
