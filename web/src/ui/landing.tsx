/** The empty page: the example in one style after the other, and the ways to begin. */
import { useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { addFiles } from "./clips.ts";
import { Button, FileButton } from "./controls.tsx";
import { Alert } from "./errors.tsx";
import { ACCEPT, isMedia } from "./files.tsx";
import { localError, styleName, t } from "./i18n.ts";
import { backend, cameraOpen, failure } from "./state.ts";

/** Milliseconds for which a style is shown. */
const STYLE_MS = 3000;

export function Landing() {
  const Slot = backend.slots?.landing;
  async function tryExample() {
    const answer = await fetch(backend.example.clip);
    if (!answer.ok) throw localError(t("error_download"));
    addFiles([new File([await answer.blob()], "scenivid.mp4", { type: "video/mp4", lastModified: 0 })]);
  }
  return (
    <section class="landing" aria-labelledby="headline">
      <Showcase />
      <div class="welcome">
        <h2 id="headline">{t("headline")}</h2>
        <p>{t(backend.persistent ? "tagline_computer" : "tagline_device")}</p>
        <div class="row">
          <FileButton id="file" class="button primary" accept={ACCEPT} multiple onFiles={addFiles}>
            {t("choose_file")}
          </FileButton>
          <Button class="button" onClick={tryExample}>
            {t("try_example")}
          </Button>
          {navigator.mediaDevices && (
            <Button
              class="button"
              icon="camera"
              label={t("camera")}
              onClick={() => ((failure.value = null), (cameraOpen.value = true))}
            />
          )}
        </div>
        <Alert error={failure.value} />
        <p class="quiet wide">
          {t("or_drop")}{" "}
          <FileButton class="link" {...{ webkitdirectory: true }} onFiles={files => addFiles(files.filter(isMedia))}>
            {t("choose_folder")}
          </FileButton>
        </p>
        {Slot && <Slot />}
        <small class="quiet">
          {t("example_credit")} Chris Pickel (sfiera.net), Myrabella, Joao Eriberto Mota Filho, NASA,{" "}
          <a href="https://creativecommons.org/licenses/by-sa/4.0/" rel="noreferrer">
            CC BY-SA 4.0
          </a>
        </small>
      </div>
    </section>
  );
}

/** Draws quarters of the 2 × 2 grid: the source, and a style that sweeps over it. */
function Showcase() {
  const { showcase, styles } = backend.example,
    canvas = useRef<HTMLCanvasElement>(null),
    style = useSignal(0);
  const running = useSignal(!matchMedia("(prefers-reduced-motion: reduce)").matches);
  useLayoutEffect(() => {
    const video = showcase.endsWith(".mp4")
      ? Object.assign(document.createElement("video"), { muted: true, loop: true, playsInline: true, preload: "auto" })
      : null;
    const grid = Object.assign(video ?? new Image(), { src: showcase }),
      context = canvas.current!.getContext("2d")!;
    let time = running.value ? 0 : 0.31 * STYLE_MS,
      last = performance.now(),
      painted = "";
    let animation = requestAnimationFrame(function paint(now) {
      animation = requestAnimationFrame(paint);
      const [width, height] = (video ? [video.videoWidth, video.videoHeight] : [grid.width, grid.height]).map(
        side => side / 2,
      );
      if (width && running.value) time += Math.max(0, Math.min(now - last, 100));
      last = now;
      const sweep = Math.min(1, Math.max(0, (((time / STYLE_MS) % 1) - 0.12) / 0.38)),
        edge = Math.round(width * (1 - sweep * sweep * (3 - 2 * sweep)));
      style.value = Math.floor(time / STYLE_MS) % styles.length;
      const key = `${edge} ${style.value} ${Math.floor(24 * (video?.currentTime ?? 0))}`;
      if (!width || (video ? video.readyState < 2 : !(grid as HTMLImageElement).complete) || key === painted) return;
      if (canvas.current!.width !== width) Object.assign(canvas.current!, { width, height });
      const quarter = (index: number, from: number, to: number) =>
        to > from &&
        context.drawImage(
          grid,
          (index % 2) * width + from,
          (index >> 1) * height,
          to - from,
          height,
          from,
          0,
          to - from,
          height,
        );
      quarter(0, 0, edge);
      quarter(style.value + 1, edge, width);
      context.fillStyle = "#fff";
      if (edge % width) context.fillRect(edge - 1, 0, 2, height);
      painted = key;
    });
    const unsubscribe = running.subscribe(on => void (on ? video?.play().catch(() => {}) : video?.pause()));
    return () => (cancelAnimationFrame(animation), unsubscribe(), video?.pause());
  }, []);
  return (
    <figure class="showcase">
      <canvas ref={canvas} role="img" aria-label={t("showcase")} />
      <figcaption class="badge">
        {styleName(styles[style.value])}
        <Button
          icon={running.value ? "pause" : "play"}
          label={t(running.value ? "pause" : "play")}
          onClick={() => (running.value = !running.value)}
        />
      </figcaption>
    </figure>
  );
}
