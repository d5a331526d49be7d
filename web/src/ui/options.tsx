/** The options beside the stage: styles, effects and output, then the advanced ones. */
import { signal, useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { estimate } from "./actions.tsx";
import { useLatest } from "./async.ts";
import type { Failure, Options } from "./backend.ts";
import { addStyle, openFile } from "./clips.ts";
import { Button, Choice, CopyButton, FileButton, Group, Icon } from "./controls.tsx";
import { editedPoints } from "./face-edits.ts";
import { FacePanel } from "./faces.tsx";
import { withoutUndo } from "./history.ts";
import { type Key, localError, percent, styleAbout, styleName, t } from "./i18n.ts";
import { KeyframePanel, KeyframeTile } from "./keyframes.tsx";
import { objects } from "./object-edits.ts";
import { ObjectPanel } from "./objects.tsx";
import { picking, startPicking } from "./playback.ts";
import { choosePreset, lastTile, presetOptions, PresetPanel } from "./presets.tsx";
import {
  backend,
  cameraOpen,
  capabilities,
  chooseShot,
  chosenFrame,
  currentKey,
  inertOptions,
  inheritedRecognition,
  isFindingShot,
  lastChanged,
  editedOptions,
  editsShot,
  presets,
  previewOptions,
  resolved,
  sameOptions,
  setOptions,
  options,
  settings,
  source,
  styleChanges,
  styleDefaults,
  styleOptions,
  supports,
  trip,
  updateClip,
} from "./state.ts";
import { setLook, shotName, ShotSwitch } from "./shots.tsx";
import { RANGES, SHOT_OPTIONS, STYLE_OPTIONS } from "./style-options.ts";
import { Thumbnail } from "./thumbnail.tsx";

const SKIES = ["auto", "day", "dusk", "night"] as const,
  QUALITIES = ["draft", "standard", "best"] as const;
const SIZES = [360, 480, 720, 1080, 1440, 2160],
  IMAGE_FORMATS = ["png", "jpg"];
/** The glow of styles that have none of their own. */
const GLOW = 0.5;
/** Presets that get a tile; the panel lists all. */
const PRESET_TILES = 8;

/** Options that a still at screen size may not show, each with the text that says so. */
const HINTS: Record<string, Key> = {
  consistency: "hint_motion",
  twos: "hint_motion",
  quality: "hint_quality",
  inference_size: "hint_detail",
  size: "hint_file",
  format: "hint_file",
  picture: "hint_file",
  hdr: "hint_file",
  face_strength: "hint_face",
};
export const optionHint = (name = lastChanged.value ?? "") => HINTS[name] && t(HINTS[name]);

const isOffered = (name: keyof Options) =>
  supports(name) && (!editsShot.value || SHOT_OPTIONS.some(one => one === name));

type EffectName = "sky" | "glow" | "faces" | "twos" | "auto_exposure" | "captions" | "only";

/** The style's own value is stored as null, so that the next style brings its own. */
const unlessDefault = <Name extends EffectName>(name: Name, value: Options[Name]) =>
  value === styleDefaults(editedOptions.value.style)[name] ? null : value;

function setEffect<Name extends EffectName>(name: Name, value: Options[Name]): void {
  setLook({ [name]: unlessDefault(name, value) });
}

/** On a phone, all options but the styles are in a sheet. */
export const sheetOpen = signal(false);

function openPanel(kind: "faces" | "objects"): void {
  sheetOpen.value = false;
  startPicking(kind);
}

export function Sidebar() {
  const Slot = backend.slots?.options,
    of = source.value,
    box = useRef<HTMLDivElement>(null),
    open = sheetOpen.value;
  const advanced = useSignal(Boolean(editedOptions.peek().like)); // a reference image from an earlier visit shouldn't act unseen
  const hadFocus = box.current?.contains(document.activeElement);
  useLayoutEffect(
    () =>
      void (
        hadFocus &&
        box.current!.querySelector<HTMLElement>(open ? ".sheet button" : ".opener")?.focus({ preventScroll: true })
      ),
    [open],
  );
  useLayoutEffect(
    () => void (hadFocus && box.current!.querySelector<HTMLElement>(".round-trip button, #keyframe-tile")?.focus()),
    [trip.value.open],
  );
  const lastPanel = useRef(picking.value);
  useLayoutEffect(() => {
    const panel = (lastPanel.current = picking.value ?? lastPanel.current),
      hasLostFocus = panel && document.activeElement === document.body;
    // each layout shows only one of these, and the others can't take the focus
    if (hadFocus || hasLostFocus)
      document.querySelectorAll<HTMLElement>(`#${panel}-done, #${panel}-edit, .opener`).forEach(one => one.focus());
  }, [picking.value]);
  if (trip.value.open)
    return (
      <div class="options" ref={box}>
        <KeyframePanel key={of!.id} of={of!} />
      </div>
    );
  if (picking.value && of)
    return (
      <div class="options" ref={box}>
        {picking.value === "faces" ? <FacePanel /> : <ObjectPanel of={of} />}
      </div>
    );
  return (
    <div class="options" ref={box}>
      <ShotSwitch />
      <fieldset disabled={isFindingShot.value}>
        <Styles />
        <Button class="opener" icon="options" aria-expanded={open} onClick={() => (sheetOpen.value = !open)}>
          {t("options")}
        </Button>
        <div class="sheet" data-open={open}>
          <div class="row title">
            <strong>{editsShot.value ? `${t("options")} · ${shotName()}` : t("options")}</strong>
            <Button onClick={() => (sheetOpen.value = false)}>{t("done")}</Button>
          </div>
          {isOffered("sky") && <Skies />}
          <Effects />
          <div class="sliders">
            <Slider name="strength" />
            <Slider name="line_width" />
            <Slider name="exposure" />
            <Slider name="saturation" />
          </div>
          {!cameraOpen.value && !editsShot.value && <Output />}
          <details open={advanced.value} onToggle={event => (advanced.value = event.currentTarget.open)}>
            <summary>{t("advanced")}</summary>
            {advanced.value && <Advanced />}
          </details>
          {backend.presets && <PresetPanel />}
          {Slot && <Slot />}
        </div>
      </fieldset>
    </div>
  );
}

const blankTiles = signal(0);

function TileProgress() {
  return blankTiles.value ? <span class="quiet">{t("previews_left", { n: blankTiles.value })}</span> : null;
}

function Styles() {
  const now = previewOptions.value,
    { sky, glow, faces, face_strength, only, mask, like } = now;
  const matching = presets.value
    .slice(0, PRESET_TILES)
    .filter(one => sameOptions(presetOptions(one), now, { style: "", ...STYLE_OPTIONS }));
  const isBuiltIn = lastTile.value === now.style && sameOptions(styleOptions(now.style), now, STYLE_OPTIONS),
    preset = isBuiltIn ? undefined : (matching.find(({ id }) => id === lastTile.value) ?? matching[0]);
  // The options of a saved style go with it.
  const builtInChanges = (style: string) => (preset ? { ...styleOptions(style), style } : styleChanges(style));
  // A tile shows its style with the effects that it would have. The sliders don't affect it, so moving them renders no tiles.
  const base = {
    ...now,
    ...STYLE_OPTIONS,
    quality: null,
    painted: null,
    propagation: null,
    sky,
    glow,
    faces,
    face_strength,
    face_recognition: inheritedRecognition.value,
    only,
    mask,
    like,
  };
  useLayoutEffect(() => {
    // sideways only: scrollIntoView would also scroll a phone away from what was just tapped
    const tile = document.querySelector<HTMLElement>(".tiles .tile:has(:checked)"),
      strip = tile?.parentElement;
    const pinned = document.getElementById("keyframe-tile")?.offsetWidth ?? 0;
    if (strip)
      strip.scrollLeft = Math.min(
        Math.max(strip.scrollLeft, tile.offsetLeft + 1.5 * tile.offsetWidth - strip.clientWidth),
        tile.offsetLeft - pinned - tile.offsetWidth / 2,
      );
  }, [now.style, preset?.id, source.value?.isImage]);
  const tile = (name: string, shown: Partial<Options>, checked: boolean, choose: () => void, title = name) => (
    <Choice class="tile" name="style" title={title} checked={checked} onChange={choose}>
      <Thumbnail options={{ ...base, ...shown }} counter={blankTiles} />
      <span>{name}</span>
    </Choice>
  );
  return (
    <Group label={t("style")} class="tiles" status={<TileProgress />}>
      {capabilities.value.styles.map(({ name, nonCommercial }, index, all) =>
        tile(
          styleName(name),
          {
            ...builtInChanges(name),
            face_recognition: base.face_recognition,
            strength: styleDefaults(name).strength,
            consistency: 0,
            inference_size: styleDefaults(name).inference_size,
          },
          !preset && name === now.style,
          () => ((lastTile.value = name), setLook(builtInChanges(name))),
          styleAbout(all[index]) + (nonCommercial ? ` (${t("not_commercial")})` : ""),
        ),
      )}
      {presets.value
        .slice(0, PRESET_TILES)
        .map(one => tile(one.name, presetOptions(one), one === preset, () => choosePreset(one)))}
      {backend.keyframes && source.value?.isImage === false && !editsShot.value && <KeyframeTile />}
      {backend.styleFiles && (
        <FileButton
          class="tile"
          title={t("style_file_about")}
          aria-label={t("style_file_about")}
          accept={backend.styleFiles.suffixes.join()}
          onFiles={([file]) => addStyle(file)}
        >
          <span class="thumbnail empty">
            <Icon name="add" />
          </span>
          <span>{t("style_file")}</span>
        </FileButton>
      )}
    </Group>
  );
}

function Skies() {
  const { sky } = resolved(editedOptions.value);
  const tile = (name: "keep" | (typeof SKIES)[number], picture: ComponentChildren) => (
    <Choice class="tile" name="sky" checked={sky === name} onChange={() => setEffect("sky", name)}>
      {picture}
      <span>{t(`sky_${name}`)}</span>
    </Choice>
  );
  return (
    <Group label={t("sky")} class="skies">
      {tile("keep", <Thumbnail />)}
      {SKIES.map(name => tile(name, <img class="thumbnail" src={backend.skyUrl?.(name)} alt="" />))}
      <FileOption name="sky" id={["keep", ...SKIES].includes(sky) ? null : editedOptions.value.sky} tile />
    </Group>
  );
}

/** An option whose value is a file. Its label is the name of the file in use. */
function FileOption({ name, id, tile }: { name: "sky" | "mask" | "like"; id: string | null; tile?: boolean }) {
  const found = useSignal<typeof source.value>(undefined);
  useLatest(
    async signal => {
      found.value = !id
        ? undefined
        : await backend.find?.(id).catch(({ status }: Failure) => {
            if (status === 404 && !signal.aborted) withoutUndo(() => setLook({ [name]: null })); // the server deletes unused uploads after a day
            return undefined;
          });
    },
    [id],
  );
  async function choose([file]: File[]) {
    const key = currentKey.value,
      chosen = chosenFrame.value,
      opened = await openFile(file);
    if (key === currentKey.value && chosen !== chosenFrame.value) chooseShot(chosen); // the file is for that shot
    if (name !== "mask" && !opened.isImage) throw localError(t("error_not_image", { title: file.name }));
    if (name !== "mask") return setLook({ [name]: opened.id });
    if (key !== currentKey.value) return updateClip(key, { mask: opened.id });
    setLook({ mask: opened.id, only: unlessDefault("only", "all") });
  }
  return (
    <FileButton
      id={`${name}-file`}
      class={`${tile ? "tile" : "chip"} ${found.value ? "chosen" : ""}`}
      title={t(`${name}_file_about`)}
      accept={name === "mask" ? "image/*,video/*,.mkv,.mov" : "image/*"}
      onFiles={choose}
    >
      {tile &&
        (found.value ? (
          <Thumbnail of={found.value} frame={0} />
        ) : (
          <span class="thumbnail empty">
            <Icon name="add" />
          </span>
        ))}
      <span>{found.value?.title ?? t(`${name}_file`)}</span>
    </FileButton>
  );
}

function Effects() {
  const { style, glow, faces, only, mask } = resolved(editedOptions.value);
  return (
    <>
      {isOffered("glow") && (
        <Group label={t("effects")}>
          <Choice checked={faces === "anime"} onChange={on => setEffect("faces", on ? "anime" : "keep")}>
            {t("faces")}
          </Choice>
          {faces === "anime" && backend.faces && source.value && (
            <Button id="faces-edit" title={t("faces_about")} onClick={() => openPanel("faces")}>
              {editedPoints.value.length ? t("faces_edited", { n: editedPoints.value.length }) : t("faces_edit")}
            </Button>
          )}
          <Choice checked={glow > 0} onChange={on => setEffect("glow", on ? styleDefaults(style!).glow || GLOW : 0)}>
            {t("glow")}
          </Choice>
          {backend.objects && source.value && (
            <Button id="objects-edit" title={t("objects_about")} onClick={() => openPanel("objects")}>
              {objects.value.length ? t("objects_n", { n: objects.value.length }) : t("objects_edit")}
            </Button>
          )}
        </Group>
      )}
      {isOffered("only") && (
        <Group label={t("only")}>
          {(["all", "people", "subjects", "background"] as const).map(area => (
            <Choice
              name="only"
              checked={!mask && only === area}
              onChange={() => setLook({ only: unlessDefault("only", area), mask: null })}
            >
              {t(`only_${area}`)}
            </Choice>
          ))}
          {!cameraOpen.value && <FileOption name="mask" id={mask ?? null} />}
        </Group>
      )}
    </>
  );
}

function Output() {
  const { quality, size } = resolved(editedOptions.value),
    { width = 0, height = 0 } = source.value ?? {},
    id = useId();
  const sizes = SIZES.filter(
    side => side === size || (side < Math.min(width, height) && side <= (backend.maxSize ?? side)),
  );
  return (
    <div class="output">
      {isOffered("quality") && !source.value?.isImage && (
        <Group label={t("quality")}>
          {QUALITIES.map(name => (
            <Choice
              name="quality"
              title={t(`quality_${name}_about`)}
              checked={name === (quality ?? estimate.value?.quality ?? "standard")}
              onChange={() => setLook({ quality: name })}
            >
              {t(`quality_${name}`)}
            </Choice>
          ))}
        </Group>
      )}
      {isOffered("size") && (
        <div class="field field-row">
          <label for={id}>{t("size")}</label>
          <select
            id={id}
            value={size ?? 0}
            onChange={event => setLook({ size: Number(event.currentTarget.value) || null })}
          >
            <option value={0}>{t("size_auto")}</option>
            {sizes.reverse().map(side => (
              <option value={side}>{side}p</option>
            ))}
          </select>
        </div>
      )}
    </div>
  );
}

type SliderProps = { name: Exclude<keyof typeof RANGES, "sky_drift">; low?: number; pictures?: boolean };

/** With `pictures`, its two ends are shown on the current frame. */
function Slider({ name, low = 0, pictures }: SliderProps) {
  const id = useId(),
    value = resolved(editedOptions.value)[name]!,
    [min, max] = RANGES[name];
  const text = name === "exposure" ? `${value > 0 ? "+" : ""}${value.toFixed(2)}` : percent(value);
  const end = (at: number) =>
    pictures && <Thumbnail options={{ ...previewOptions.value, [name]: at }} label={percent(at)} />;
  if (!isOffered(name) || inertOptions(editedOptions.value.style).includes(name)) return null;
  return (
    <div class="field field-row" title={optionHint(name)}>
      <label for={id}>{t(`option_${name}`)}</label>
      <div class="slider">
        {end(low)}
        <input
          type="range"
          id={id}
          min={min}
          max={max}
          step={max > 1 ? 0.05 : 0.01}
          value={value}
          aria-valuetext={text}
          style={`--to:${(100 * (value - min)) / (max - min)}%`}
          onInput={event => setLook({ [name]: event.currentTarget.valueAsNumber })}
        />
        {end(1)}
        <span aria-hidden="true">{text}</span>
      </div>
    </div>
  );
}

function Advanced() {
  const now = resolved(editedOptions.value),
    of = source.value,
    isVideo = !of?.isImage && !cameraOpen.value,
    id = useId();
  const formats = capabilities.value.formats.filter(name => IMAGE_FORMATS.includes(name) !== isVideo),
    format = isVideo ? "format" : "picture";
  return (
    <div class="panel">
      <Slider name="ink" pictures />
      <Slider name="glow" pictures />
      {now.faces === "anime" && <Slider name="face_strength" low={0.25} pictures />}
      {isVideo && <Slider name="consistency" />}
      {isOffered("inference_size") && (
        <Group label={t("detail")}>
          {([360, "auto", "full"] as const).map(side => (
            <Choice
              name="inference_size"
              checked={side === now.inference_size}
              onChange={() => setLook({ inference_size: side })}
            >
              {t(`detail_${side}`)}
            </Choice>
          ))}
        </Group>
      )}
      {isOffered("auto_exposure") && !inertOptions(editedOptions.value.style).includes("auto_exposure") && (
        <Group label={t("light")}>
          <Choice
            title={t("auto_exposure_about")}
            checked={now.auto_exposure === "on"}
            onChange={on => setEffect("auto_exposure", on ? "on" : "off")}
          >
            {t("auto_exposure")}
          </Choice>
        </Group>
      )}
      {isOffered("captions") && (
        <Group label={t("captions")}>
          <Choice
            title={t("captions_about")}
            checked={now.captions === "keep"}
            onChange={on => setEffect("captions", on ? "keep" : "stylize")}
          >
            {t("captions_keep")}
          </Choice>
        </Group>
      )}
      {isOffered("like") && (
        <Group label={t("like")}>
          <FileOption name="like" id={editedOptions.value.like} />
          {now.like && <Button icon="close" label={t("like_remove")} onClick={() => setLook({ like: null })} />}
        </Group>
      )}
      {isVideo && isOffered("twos") && (
        <Group label={t("video")}>
          <Choice
            title={t("twos_about")}
            checked={now.twos}
            onChange={on => (on && setOptions({ hdr: null }), setEffect("twos", on))}
          >
            {t("twos")}
          </Choice>
          {of?.hdr && !editsShot.value && (
            <Choice
              checked={Boolean(now.hdr)}
              onChange={on => (on && setEffect("twos", false), setLook({ hdr: on ? "keep" : null }))}
            >
              {t("hdr")}
            </Choice>
          )}
        </Group>
      )}
      {formats.length > 1 && !editsShot.value && (
        <div class="field field-row">
          <label for={id}>{t("format")}</label>
          <select
            id={id}
            value={settings.value[format] ?? (of?.transparent ? "webm" : formats[0])}
            onChange={event => setLook({ [format]: event.currentTarget.value })}
          >
            {formats.map(name => (
              <option value={name}>{t(`format_${name}` as Key)}</option>
            ))}
          </select>
        </div>
      )}
      <div class="row">
        <Button
          onClick={() =>
            setLook({
              ...styleOptions(editedOptions.value.style),
              quality: null,
              size: null,
              format: null,
              picture: null,
              hdr: null,
            })
          }
        >
          {t("reset")}
        </Button>
      </div>
      {backend.command && of && <CommandLine />}
    </div>
  );
}

function CommandLine() {
  const answer = useSignal<{ command: string; shots?: string | null }>({ command: "" }),
    of = source.value!;
  useLatest(
    async () => (answer.value = await backend.command!(of, options.value).catch(error => ({ command: error.message }))),
    [of.id, options.value],
  );
  const { command, shots } = answer.value;
  return (
    <Group label={t("command_line")} class="command">
      <code>
        {command.split(/ (?=--)/).map(part => (
          <>
            <span>{part}</span>{" "}
          </>
        ))}
      </code>
      <div class="row">
        <CopyButton text={command} />
        {shots && (
          <a
            class="chip"
            href={`data:application/toml;charset=utf-8,${encodeURIComponent(shots)}`}
            download="shots.toml"
          >
            {t("download")}: shots.toml
          </a>
        )}
      </div>
    </Group>
  );
}
