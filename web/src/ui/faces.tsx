/** Choosing the faces that stay undrawn: each face in the frame gets a button. */
import { useSignal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { useLatest } from "./async.ts";
import type { Face, Source } from "./backend.ts";
import { Button } from "./controls.tsx";
import { t } from "./i18n.ts";
import { choosingFaces, stop, zoomed } from "./playback.ts";
import { backend, frame, options, setOptions, timeOf } from "./state.ts";

export function chooseFaces(): void {
  stop();
  zoomed.value = false;
  choosingFaces.value = !choosingFaces.value;
}

export function FacePicker({ source }: { source: Source }) {
  const at = timeOf(frame.value, source), points = options.value.keep_face ?? [];
  const found = useSignal<{ at: number; faces: Face[] } | null>(null);
  const faces = found.value?.at === at ? found.value.faces : null;
  useLatest(async () => (found.value = { at, faces: await backend.faces!(source, at, points) }), [at]);
  useLayoutEffect(() => () => void (choosingFaces.value = false), []);

  function button({ x, y, radius_x, radius_y, point, kept_by }: Face, index: number) {
    const others = points.filter(one => one !== point && !kept_by.includes(one));
    const isKept = others.length < points.length;
    const next = isKept ? others : [...points, point];
    return (
      <Button class="face" label={t("keep_face_n", { n: index + 1 })} aria-pressed={isKept} onClick={() => setOptions({ keep_face: next.length ? next : null })}
        style={`left:${100 * x}%;top:${100 * y}%;width:${200 * radius_x}%;height:${200 * radius_y}%`} />
    );
  }
  return (
    <div class="face-picker">
      <div class="faces">{faces?.map(button)}</div>
      <div class="row">
        <p class="badge" role="status">{t(!faces ? "keep_face_searching" : faces.length ? "keep_face_about" : "keep_face_none")}</p>
        {points.length > 0 && <Button onClick={() => setOptions({ keep_face: null })}>{t("keep_face_clear")}</Button>}
        <Button onClick={chooseFaces}>{t("done")}</Button>
      </div>
    </div>
  );
}
