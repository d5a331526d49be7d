/** What the stage shows at the playhead, and the commands that move the playhead. */
import { batch, computed, effect, signal } from "@preact/signals";
import {
  backend,
  cameraOpen,
  chooseShot,
  chosenFrame,
  compared,
  editsShot,
  frame,
  isBusy,
  isFindingShot,
  job,
  jobs,
  options,
  playing,
  rangeOf,
  shot,
  source,
} from "./state.ts";

/** The motion preview: its first frame, and how many frames are ready. */
export const motion = signal<{ first: number; count: number } | null>(null);
/** The playhead follows a running job, until the user moves it. */
export const following = signal(true);
export const zoomed = signal(false);
/** What a click on the stage selects. Its panel takes the place of the options. */
export const picking = signal<"faces" | "objects" | null>(null);
export const muted = signal(true);
/** The `image` of a keyframe that the stage shows over its frame, until the playhead moves. */
export const inspected = signal<string | null>(null);
for (const cause of [frame, source, playing]) cause.subscribe(() => (inspected.value = null));

/** The id of the result that the user has chosen to watch, until an option changes. */
export const watched = signal<string | null>(null);
/** The job whose result the stage shows. */
export const playedJob = computed(() => jobs.value.find(({ id }) => id === watched.value) ?? job.value);

export const within = (index: number, [first, end]: number[]) => index >= first && index < end;
const inMotion = (index: number) =>
  motion.value !== null && within(index - motion.value.first, [0, motion.value.count]);

export const view = computed(() => {
  if (cameraOpen.value) return "camera";
  if (!source.value) return "opening";
  if (inspected.value) return "keyframe";
  if (inMotion(frame.value)) return "motion";
  if (compared.value) return "still";
  const played = playedJob.value;
  if (played?.state === "done" && within(frame.value, rangeOf(played.options, source.value))) return "result";
  return isBusy(job.value) && job.value!.latest && following.value ? "live" : "still";
});

/** The playhead, unless playback has carried it out of the chosen shot. */
export const editedFrame = computed(() =>
  editsShot.value && !within(frame.value, [shot.value!.first, shot.value!.end]) ? chosenFrame.value! : frame.value,
);

/** The frame of the thumbnails. They don't follow playback. */
export const restingFrame = signal(0);
effect(() => void (playing.value || view.value === "live" || (restingFrame.value = editedFrame.value)));

// A motion preview, and the choice of a result to watch, belong to one source and one set of options.
const subject = computed(() =>
  JSON.stringify([source.value?.id, { ...options.value, format: null, hdr: null }, compared.value?.id]),
);
subject.subscribe(() => batch(() => (stop(), (watched.value = null))));

export function startPicking(kind: typeof picking.value): void {
  stop();
  picking.value = kind;
}

export function stop(): void {
  batch(() => ([motion.value, playing.value] = [null, false]));
}

/** Moves the playhead for the user, who thereby chooses another shot. */
export function seek(index: number): void {
  batch(() => {
    movePlayhead(index);
    if (editsShot.value) chooseShot(frame.value);
  });
}

/** Shows a frame, and leaves the chosen shot as it is. */
export function movePlayhead(index: number): void {
  batch(() => {
    frame.value = Math.max(0, Math.min(index, source.value!.frames - 1));
    playing.value = following.value = false;
    if (!inMotion(frame.value)) motion.value = null;
  });
}

export function inspect(image: string | null, index: number): void {
  batch(() => (stop(), seek(index)));
  inspected.value = image;
}

export const canPlay = () => playedJob.value?.state === "done" || Boolean(backend.preview);

/** While the user edits one shot, it begins there, since that is what they want to check. */
export function playResult(): void {
  const [first, end] = rangeOf(playedJob.value!.options, source.value!),
    isAtShot = editsShot.value && !isFindingShot.value && within(shot.value!.first, [first, end]);
  batch(() => {
    [compared.value, motion.value] = [null, null];
    frame.value = isAtShot ? shot.value!.first : first;
  });
  playing.value = !source.value!.isImage;
}

export function togglePlayback(): void {
  inspected.value = null;
  if (playing.value || view.value === "result" || motion.value) playing.value = !playing.value;
  else if (playedJob.value?.state === "done") playResult();
  else if (backend.preview) batch(playPreview);
}

/** From outside the trimmed range, or from its last frame, it begins at the range's start. */
function playPreview(): void {
  const [first, end] = rangeOf(options.value, source.value!);
  if (!within(frame.value, [first, end - 1])) frame.value = first;
  motion.value = { first: frame.value, count: 0 };
  playing.value = true;
}
