/** Styles that the user has saved: compared with the current one, downloaded as a style file, or deleted. */
import { signal, useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { Options, Preset } from "./backend.ts";
import { loadPresets } from "./clips.ts";
import { Button, CopyButton, Deleted } from "./controls.tsx";
import { t } from "./i18n.ts";
import { editedFrame } from "./playback.ts";
import { setLook } from "./shots.tsx";
import { styleLabel } from "./stage.tsx";
import {
  backend,
  compared,
  DEFAULTS,
  presets,
  previewOptions,
  recognition,
  report,
  resolved,
  settings,
  source,
  timeOf,
} from "./state.ts";
import { STYLE_OPTIONS } from "./style-options.ts";
import { showBothSides } from "./wipe.tsx";

/** A preset never turns face recognition back on. */
export function presetOptions(preset: Preset): Partial<Options> {
  const own = { ...STYLE_OPTIONS, ...preset.options },
    turnsOn = recognition.value === "off" && resolved({ ...DEFAULTS, ...own }).face_recognition === "on";
  return turnsOn || settings.value.face_recognition === "off" ? { ...own, face_recognition: "off" } : own;
}

/** The name of the style, or the id of the preset, that was chosen last. It decides between tiles with equal options. */
export const lastTile = signal<string | null>(null);

export function choosePreset(preset: Preset): void {
  lastTile.value = preset.id;
  setLook(presetOptions(preset));
}

export function PresetPanel() {
  const field = useRef<HTMLInputElement>(null),
    options = previewOptions.value,
    of = source.value;
  const saving = useSignal(false),
    removed = useSignal<Preset | null>(null);
  function save(event: Event) {
    event.preventDefault();
    if (saving.value) return;
    const name = field.current!.value.trim() || styleLabel(options);
    saving.value = true;
    lastTile.value = null;
    backend
      .presets!.save(name, of!, timeOf(editedFrame.value, of!), options)
      .then(loadPresets)
      .then(() => (field.current!.value = ""), report)
      .finally(() => (saving.value = false));
  }
  async function remove(preset: Preset) {
    await backend.presets!.remove(preset);
    if (compared.value?.id === preset.id) compared.value = null;
    await loadPresets();
    removed.value = preset;
  }
  async function restore(preset: Preset) {
    removed.value = null;
    field.current!.focus();
    await backend.presets!.restore(preset);
    await loadPresets();
  }
  const item = (preset: Preset) => {
    const named = (action: string) => ({ "aria-label": `${action}: ${preset.name}` }),
      isCompared = compared.value?.id === preset.id;
    return (
      <li key={preset.id} class="preset row">
        <Button class="" onClick={() => choosePreset(preset)}>
          <img class="thumbnail" src={preset.imageUrl} alt="" />
          {preset.name}
        </Button>
        <Button
          {...named(t("compare"))}
          aria-pressed={isCompared}
          onClick={() => (compared.value = isCompared ? null : preset) && showBothSides()}
        >
          {t("compare")}
        </Button>
        {preset.fileUrl && (
          <a class="chip" href={preset.fileUrl} download={`${preset.name}.toml`} {...named(t("download"))}>
            {t("download")}
          </a>
        )}
        {preset.command && (
          <CopyButton text={preset.command} title={preset.command} {...named(t("copy_command"))}>
            {t("copy_command")}
          </CopyButton>
        )}
        <Button {...named(t("delete"))} onClick={() => remove(preset)}>
          {t("delete")}
        </Button>
      </li>
    );
  };
  return (
    <details>
      <summary>{t("your_styles")}</summary>
      <div class="panel" data-single-click>
        <form class="row" onSubmit={save}>
          <input
            type="text"
            ref={field}
            maxLength={60}
            aria-label={t("style_name")}
            placeholder={styleLabel(options)}
          />
          <button class="chip" disabled={!of || Boolean(options.painted)}>
            {t("save_style")}
          </button>
        </form>
        {removed.value && (
          <Deleted key={removed.value.id} title={removed.value.name} onUndo={() => restore(removed.value!)} />
        )}
        {presets.value.length > 0 && <ul class="panel">{presets.value.map(item)}</ul>}
      </div>
    </details>
  );
}
