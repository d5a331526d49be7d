/** Small controls that all parts of the page use. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren, ComponentProps } from "preact";
import { useId } from "preact/hooks";
import type { Progress } from "./backend.ts";
import { clock, percent, t } from "./i18n.ts";
import { report } from "./state.ts";

const ICONS = {
  play: "M7 4v16l13-8z",
  pause: "M7 5h2v14H7zM15 5h2v14h-2z",
  previous: "m14 6-6 6 6 6",
  next: "m10 6 6 6-6 6",
  close: "m7 7 10 10M17 7 7 17",
  trimStart: "M13 5H8v14h5",
  trimEnd: "M11 5h5v14h-5",
  add: "M12 5v14M5 12h14",
  subtract: "M5 12h14",
  box: "M4 6h16v12H4z",
  fullscreen: "M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5",
  audio: "M4 10v4h3l5 4V6l-5 4zM16 9q2 3 0 6M19 7q3 5 0 10",
  theme: "M12 4a8 8 0 1 0 0 16 8 8 0 0 0 0-16v16M15 5v14M17.5 7v10",
  camera: "M3 8h4l2-3h6l2 3h4v11H3zM12 10a3 3 0 1 0 0 6 3 3 0 0 0 0-6",
  flip: "M4 12a8 8 0 0 1 14-5l2 2M20 4v5h-5M20 12a8 8 0 0 1-14 5l-2-2M4 20v-5h5",
  reset: "M5 5v5h5M5.5 10a7 7 0 1 1 .5 5.6",
  redo: "M19 5v5h-5M18.5 10a7 7 0 1 0-.5 5.6",
  pick: "m6 4 13 8-6 1.5L10 20z",
  download: "M12 4v11m-5-4 5 5 5-5M5 20h14",
  divider: "m9 7-5 5 5 5M15 7l5 5-5 5",
  share: "M12 15V4M8 8l4-4 4 4M5 13v7h14v-7",
  language: "M12 4a8 8 0 1 0 0 16 8 8 0 0 0 0-16c-4.5 4-4.5 12 0 16 4.5-4 4.5-12 0-16M4 12h16",
  flicker: "M3 12h4l3-7 4 14 3-7h4",
  results: "M4 8h13v12H4zM8 4h13v12",
  options: "M4 7h16M4 17h16M9 4v6M15 14v6",
  crop: "M7 3v14h14M3 7h14v14",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  people: "M9 5a3 3 0 1 0 0 6 3 3 0 0 0 0-6M3 19a6 5 0 0 1 12 0M15 5a3 3 0 0 1 0 6M17 14q4 1 4 5",
  redraw: "M3 4h7v6H3zM14 4h7v6h-7zM3 14h7v6H3zM14 21l.7-3 5-5 2.3 2.3-5 5z",
};
type IconName = keyof typeof ICONS;

export const Icon = ({ name }: { name: IconName }) => (
  <svg class={`icon icon-${name}`} viewBox="0 0 24 24" aria-hidden="true">
    <path d={ICONS[name]} />
  </svg>
);

type ButtonProps = Omit<ComponentProps<"button">, "onClick"> & { icon?: IconName; label?: string; onClick(): unknown };

/** `label` is the accessible name, which must contain any visible text. A failure of `onClick` is reported. */
export function Button({ icon, label, onClick, children, ...rest }: ButtonProps) {
  return (
    <button
      type="button"
      class={children ? "chip" : "tool"}
      aria-label={label}
      title={label}
      onClick={() => (async () => onClick())().catch(report)}
      {...rest}
    >
      {icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

type FileProps = Omit<ComponentProps<"input">, "class"> & {
  class?: string;
  title?: string;
  onFiles(files: File[]): unknown;
};

export function FileButton({ class: name = "chip", title, onFiles, children, ...rest }: FileProps) {
  const busy = useSignal(false);
  async function chosen({ currentTarget: input }: { currentTarget: HTMLInputElement }) {
    const files = [...input.files!];
    [input.value, busy.value] = ["", true];
    await (async () => files.length && onFiles(files))().catch(report);
    busy.value = false;
  }
  return (
    <label class={name} title={title} aria-busy={busy.value}>
      <input {...(rest as object)} type="file" onChange={chosen} />
      {children}
    </label>
  );
}

type ChoiceProps = {
  class?: string;
  title?: string;
  name?: string;
  checked: boolean;
  disabled?: boolean;
  onChange(checked: boolean): void;
  children: ComponentChildren;
};

/** A radio button of the group `name`, or without a name a checkbox. */
export function Choice({ class: kind = "chip", title, name, checked, disabled, onChange, children }: ChoiceProps) {
  const input = { type: (name ? "radio" : "checkbox") as "radio", name, checked, disabled };
  return (
    <label class={kind} title={title}>
      <input {...input} onChange={event => onChange(event.currentTarget.checked)} />
      {children}
    </label>
  );
}

export function Group({
  label,
  class: kind = "row",
  status,
  children,
}: {
  label: string;
  class?: string;
  status?: ComponentChildren;
  children: ComponentChildren;
}) {
  const id = useId();
  return (
    <div class={`field field-${kind}`} role="group" aria-labelledby={id}>
      <strong id={id}>{label}</strong>
      {status}
      <div class={kind}>{children}</div>
    </div>
  );
}

type SwatchProps = { name: string; colours: string[]; value?: string; onChange(colour: string): void };

/** Radio buttons of the group `name` for some colours, and a button for any other. */
export function Swatches({ name, colours, value, onChange }: SwatchProps) {
  const isCustom = value && !colours.includes(value);
  return (
    <>
      {colours.map(colour => (
        <Choice
          class="tool swatch"
          name={name}
          title={colour}
          checked={colour === value}
          onChange={() => onChange(colour)}
        >
          <i style={`background:${colour}`} />
          <span class="hidden">{colour}</span>
        </Choice>
      ))}
      <label class={isCustom ? "tool swatch chosen" : "tool swatch"} title={t("face_custom")}>
        <input
          type="color"
          aria-label={t("face_custom")}
          value={value?.startsWith("#") ? value : colours[2]}
          onInput={event => onChange(event.currentTarget.value)}
        />
        {isCustom ? (
          <i style={{ backgroundColor: value }} />
        ) : (
          <i>
            <Icon name="add" />
          </i>
        )}
      </label>
    </>
  );
}

/** A flag, and a function that sets it for a moment. */
export function useConfirmation(): [boolean, () => void] {
  const confirmed = useSignal(false);
  return [confirmed.value, () => ((confirmed.value = true), setTimeout(() => (confirmed.value = false), 1200))];
}

export function CopyButton({ text, children = t("copy"), ...rest }: Omit<ButtonProps, "onClick"> & { text: string }) {
  const [copied, confirm] = useConfirmation();
  async function copy() {
    await (async () => navigator.clipboard.writeText(text))().catch(() => {
      // pages without TLS have no clipboard API
      const field = Object.assign(document.createElement("textarea"), { value: text, className: "hidden" }),
        button = document.activeElement as HTMLElement;
      (button.closest("dialog") ?? document.body).append(field);
      field.select();
      document.execCommand("copy");
      field.remove();
      button.focus();
    });
    confirm();
  }
  return (
    <Button onClick={copy} {...rest} aria-label={copied ? undefined : rest["aria-label"]}>
      {copied ? t("copied") : children}
    </Button>
  );
}

/**
 * The second click of a double click must not press the control that the first one has brought under the pointer,
 * such as the next Delete or Cancel. Within `data-single-click`, it doesn't press the same control again either.
 */
export function ignoreSecondClicks(): void {
  let first: Element | null = null;
  function check(event: MouseEvent) {
    const control = (event.target as Element).closest("button, a, label");
    if (event.type === "mousedown" && event.detail === 1) first = control;
    if (event.detail < 2 || (control === first && !control?.closest("[data-single-click]"))) return;
    event.preventDefault();
    event.stopPropagation();
  }
  for (const type of ["mousedown", "click"] as const) addEventListener(type, check, true);
}

export const focus = (element: HTMLElement | null) => element?.focus();

/** Says what was deleted. Its button takes the focus, which the deleted item had. */
export function Deleted({ title, onUndo }: { title: string; onUndo(): unknown }) {
  return (
    <p role="status">
      {t("deleted", { title })}{" "}
      <Button ref={focus} onClick={onUndo}>
        {t("undo")}
      </Button>
    </p>
  );
}

export function progressText({ fraction, secondsLeft, label }: Progress): string {
  return (
    label ??
    (secondsLeft != null ? t("time_left", { time: clock(secondsLeft) }) : fraction ? percent(fraction) : t("starting"))
  );
}

export function ProgressLine({ progress }: { progress: Progress }) {
  return (
    <span class="progress">
      <progress
        key={progress.fraction === null}
        aria-label={t("progress")}
        {...(progress.fraction !== null && { value: progress.fraction })}
      />
      <span>{progressText(progress)}</span>
    </span>
  );
}

/** After a click on a custom slider, the arrow keys move it. */
export function focusSlider({ target, currentTarget }: Event): void {
  if (!(target as Element).closest("button"))
    (currentTarget as Element)
      .querySelector("input")!
      .focus({ preventScroll: true, focusVisible: false } as FocusOptions);
}

/** Draws an image on a canvas, which takes the given size or else that of the image. */
export function draw(
  canvas: HTMLCanvasElement,
  image: CanvasImageSource,
  [width, height] = sizeOf(image),
  smoothing = "low",
): void {
  if (canvas.width !== width || canvas.height !== height) [canvas.width, canvas.height] = [width, height];
  Object.assign(canvas.getContext("2d")!, {
    globalCompositeOperation: "copy",
    imageSmoothingQuality: smoothing,
  }).drawImage(image, 0, 0, width, height);
}

export function sizeOf(image: CanvasImageSource): number[] {
  const { videoWidth, videoHeight, width, height } = image as HTMLVideoElement;
  return [videoWidth ?? width, videoHeight ?? height];
}

export const download = (href: string, name: string) =>
  Object.assign(document.createElement("a"), { href, download: name }).click();
