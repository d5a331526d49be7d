/** The face models are downloaded when anime faces are first needed. Until then, previews go without them. */
import { signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { sleep } from "../ui/async.ts";
import type { Options } from "../ui/backend.ts";
import { Button } from "../ui/controls.tsx";
import { t } from "../ui/i18n.ts";
import { setLook } from "../ui/shots.tsx";
import { inheritedRecognition, resolved, revision, stageOptions } from "../ui/state.ts";
import { revealed } from "../ui/wipe.tsx";
import { get, post, query } from "./api.ts";

const POLL_MS = 700;

type Status = { state: "missing" | "downloading" | "failed" | "ready"; error?: string };
const status = signal<Status>({ state: "missing" });
const needsModels = (wanted: Options) => resolved(wanted).faces === "anime";

/** A preview never starts the download: the tiles show styles that the user hasn't chosen. */
export const previewable = (wanted: Options): Options =>
  status.value.state !== "ready" && needsModels(wanted) ? { ...wanted, faces: "keep" } : wanted;

export async function checkModels(): Promise<void> {
  if ((await get<Status>("models/faces")).state === "ready") status.value = { state: "ready" };
}

async function download(): Promise<void> {
  const failed = ({ message }: Error): Status => ({ state: "failed", error: message });
  const face_recognition = inheritedRecognition.value,
    needed = face_recognition ? `?${query({ options: JSON.stringify({ face_recognition }) })}` : "";
  status.value = { state: "downloading" };
  status.value = await post<Status>(`models/faces${needed}`).catch(failed);
  while (status.value.state === "downloading")
    status.value = await sleep(POLL_MS)
      .then(() => get<Status>("models/faces"))
      .catch(failed);
  if (status.value.state === "ready") (revealed.clear(), revision.value++);
}

export function FaceModels() {
  const { state, error } = status.value,
    wanted = needsModels(stageOptions.value);
  useLayoutEffect(() => void (wanted && state === "missing" && download()), [wanted]);
  if (wanted && state === "downloading")
    return (
      <p class="notice" role="status">
        {t("models_downloading")}
      </p>
    );
  return !wanted || state !== "failed" ? null : (
    <div class="notice" role="status">
      <span>{t("error_models")}</span>
      <Button onClick={download}>{t("try_again")}</Button>
      <Button onClick={() => setLook({ faces: "keep" })}>{t("offer_faces")}</Button>
      <details>
        <summary>{t("details")}</summary>
        <small lang="en">{error}</small>
      </details>
    </div>
  );
}
