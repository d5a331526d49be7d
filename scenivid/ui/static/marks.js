// Marks on the timeline: the painted keyframes, and the frame where the next one is needed.
import { make, part, timecode } from "./ask.js";
import { rate } from "./preview.js";
import { shown } from "./stage.js";
import { moment, now, on, seeAt } from "./state.js";
import { t } from "./words.js";

let drawn = "";

export function watchMarks() {
  on(["screen", "own", "clip"], draw);
}

function draw() {
  const screen = shown();
  const { placed = [], least_certain: doubt } = now.clip?.own?.marks ?? {};
  const [keyframes, next] = [placed.map(({ time }) => time), doubt?.time ?? null];
  const key = JSON.stringify([keyframes, next, screen?.start, screen?.frames, screen?.rate]);
  if (key === drawn) return;
  drawn = key;
  const marks = [...keyframes.map((time) => [time, "mark_keyframe"]), ...(next === null ? [] : [[next, "mark_next"]])];
  part("#sv-marks").replaceChildren(...marks.flatMap(([time, kind]) => {
    const frame = Math.round((time - screen?.start) * screen?.rate);
    if (!(frame >= 0 && frame < screen.frames)) return []; // outside a trimmed result
    const name = t(kind, { time: timecode(time, rate()) });
    const button = make("button", { type: "button", "data-kind": kind, "aria-label": name, title: name, onclick: () => shown().go(frame) });
    button.style.left = `${(100 * frame) / Math.max(1, screen.frames - 1)}%`;
    return [button];
  }));
  const hint = part("#sv-own-next");
  hint.hidden = next === null;
  if (next === null) return;
  hint.textContent = t("mark_next", { time: timecode(next, rate()) });
  hint.onclick = () => seeAt(moment(Math.round(next * rate()), rate()));
}
