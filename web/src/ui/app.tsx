/** The page as a whole. */
import { effect, signal } from "@preact/signals";
import { render } from "preact";
import { Actions, JobError } from "./actions.tsx";
import type { Backend } from "./backend.ts";
import { CameraActions, stream } from "./camera.tsx";
import { addFiles, loadPresets } from "./clips.ts";
import { Button, FileButton, Icon, ignoreSecondClicks } from "./controls.tsx";
import { Alert, noteText } from "./errors.tsx";
import { ExportDialog } from "./exports.tsx";
import { ACCEPT, acceptDrops, FileList } from "./files.tsx";
import { FlickerDialog } from "./flicker.tsx";
import { recordEdits } from "./history.ts";
import { language, LANGUAGES, t } from "./i18n.ts";
import { Landing } from "./landing.tsx";
import { watchJobs } from "./notify.tsx";
import { ObjectTracking } from "./object-tracking.tsx";
import { optionHint, sheetOpen, Sidebar } from "./options.tsx";
import { picking, togglePlayback } from "./playback.ts";
import { removed, Results, WatchedResult } from "./results.tsx";
import { RoundTripTasks } from "./round-trip.ts";
import { CutSearch } from "./shots.tsx";
import { NextKeyframe } from "./single-frame.tsx";
import { aspectRatio, notes, Stage } from "./stage.tsx";
import {
  backend,
  cameraOpen,
  clip,
  clips,
  connect,
  editsShot,
  failure,
  jobs,
  lastChanged,
  omitsObjects,
  options,
  report,
  shotEntry,
  source,
} from "./state.ts";
import { load, store } from "./storage.ts";
import { fullscreen, Timeline, Transport } from "./timeline.tsx";
import { restoreClips } from "./tray.ts";
import { acceptUndoKeys, UndoButtons } from "./undo.tsx";
import "./css/base.css";
import "./css/stage.css";
import "./css/page.css";
import "./css/options.css";
import "./css/picking.css";
import "./css/faces.css";
import "./css/objects.css";
import "./css/round-trip.css";

const systemDark = matchMedia("(prefers-color-scheme: dark)");
const isDark = () => (load("theme") ?? (systemDark.matches ? "dark" : "light")) === "dark";
const dark = signal(isDark());

/** Renders the front end into the empty <body>. */
export async function mount(to: Backend): Promise<void> {
  const root = document.documentElement;
  effect(() => void (root.lang = language.value));
  systemDark.onchange = () => (dark.value = isDark());
  effect(() => void root.classList.toggle("dark", dark.value));
  effect(() => {
    root.classList.toggle("fullscreen", fullscreen.value); // enough on its own where the API is missing, as on iPhones
    void (
      fullscreen.value ? root.requestFullscreen?.() : document.fullscreenElement && document.exitFullscreen()
    )?.catch(() => {});
  });
  document.onfullscreenchange = () => void (document.fullscreenElement || (fullscreen.value = false));
  document.onkeydown = event => {
    if (event.key === "Escape") [fullscreen.value, sheetOpen.value, picking.value] = [false, false, null];
    if (
      event.key !== " " ||
      !(event.target as Element).matches("body, [type=range]") ||
      source.value?.isImage !== false
    )
      return;
    event.preventDefault();
    togglePlayback();
  };
  await connect(to)
    .then(() => Promise.all([restoreClips(), loadPresets()]))
    .catch(report);
  recordEdits();
  acceptUndoKeys();
  acceptDrops();
  ignoreSecondClicks();
  watchJobs();
  render(<App />, document.body);
}

function App() {
  const editing = Boolean(clip.value) || cameraOpen.value,
    Slot = backend.slots?.header;
  return (
    <>
      <header>
        <h1>
          sceni
          <i />
          <b>vid</b>
        </h1>
        {clips.value.length === 1 && !cameraOpen.value && <FileList />}
        <nav aria-label={t("more")}>
          <UndoButtons />
          {jobs.value.length > 0 && (
            <a class="tool" href="#results" aria-label={t("results_n", { n: jobs.value.length })}>
              <Icon name="results" />
              {jobs.value.length}
            </a>
          )}
          {editing && (
            <FileButton
              id="file"
              class="tool"
              title={t("add_files")}
              aria-label={t("add_files")}
              accept={ACCEPT}
              multiple
              onFiles={addFiles}
            >
              <Icon name="add" />
              <span class="wide">{t("add_files")}</span>
            </FileButton>
          )}
          {clip.value && navigator.mediaDevices && (
            <Button class="tool wide" icon="camera" label={t("camera")} onClick={() => (cameraOpen.value = true)} />
          )}
          {Slot && <Slot />}
          <label class="tool" title={t("language")}>
            <select
              aria-label={t("language")}
              value={language.value}
              onChange={event => store("language", (language.value = event.currentTarget.value as "en"))}
            >
              {Object.entries(LANGUAGES).map(([tag, name]) => (
                <option value={tag} lang={tag}>
                  {name}
                </option>
              ))}
            </select>
            <Icon name="language" />
          </label>
          <Button
            icon="theme"
            label={t(dark.value ? "light_theme" : "dark_theme")}
            onClick={() => store("theme", (dark.value = !dark.value) ? "dark" : "light")}
          />
        </nav>
      </header>
      <main>
        {editing ? <Editor /> : <Landing />}
        <ExportDialog />
        <FlickerDialog />
        {(backend.persistent || jobs.value.length > 0 || removed.value.length > 0) && <Results />}
      </main>
    </>
  );
}

function Editor() {
  const of = source.value;
  return (
    <section class="editor" aria-label={t("preview")} style={`--ratio:${aspectRatio()}`}>
      <div class="viewer">
        {clips.value.length > 1 && !cameraOpen.value && <FileList />}
        <Stage />
        <Messages />
        <div class="playback">
          {of && of.frames > 1 && <Timeline of={of} />}
          <Transport />
        </div>
      </div>
      <div class="sidebar">
        <Sidebar />
        <NextKeyframe />
        {cameraOpen.value ? <CameraActions /> : <Actions />}
      </div>
      {backend.cuts && of && of.frames > 1 && <CutSearch of={of} />}
      {backend.objects && of && of.frames > 1 && <ObjectTracking key={of.id} of={of} />}
      {backend.keyframes && <RoundTripTasks />}
    </section>
  );
}

function Messages() {
  const Slot = backend.slots?.messages,
    silent = stream.value?.getAudioTracks().length === 0;
  return (
    <div class="messages">
      <Alert error={failure.value}>
        <Button icon="close" label={t("dismiss")} onClick={() => (failure.value = null)} />
      </Alert>
      {!cameraOpen.value && (
        <>
          <Alert error={clip.value?.error} />
          <JobError />
          <WatchedResult />
        </>
      )}
      {Slot && <Slot />}
      <p class="notice" role="status">
        {[
          silent && t("camera_silent"),
          source.value?.warning,
          source.value && omitsObjects(clip.value!) && t("note_no_cels"),
          optionHint(),
          shotEntry.value && !editsShot.value && lastChanged.value! in shotEntry.value && t("shot_overrides"),
          ...notes.value.map(note => noteText(note, options.value)),
        ]
          .filter(Boolean)
          .join(" ")}
      </p>
    </div>
  );
}
