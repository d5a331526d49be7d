/** The buttons that hand an image to an editor. */
import { useSignal } from "@preact/signals";
import { useLatest } from "./async.ts";
import { Button, download, draw, Icon, useConfirmation } from "./controls.tsx";
import { t } from "./i18n.ts";

const type = "image/png";

/** The clipboard takes no other format. */
async function fetchPng(url: string): Promise<Blob> {
  const blob = await (await fetch(url)).blob(),
    canvas = document.createElement("canvas");
  if (blob.type === type) return blob;
  const image = await createImageBitmap(blob);
  draw(canvas, image);
  image.close();
  return new Promise(resolve => canvas.toBlob(png => resolve(png!), type));
}

/** Browsers copy and share images only over HTTPS and on localhost. A download always works. */
export function SendImage({
  kind,
  url,
  name,
  onSend,
}: {
  kind: "sheet" | "frame" | "example";
  url: string;
  name: string;
  onSend?(): void;
}) {
  const ready = useSignal<{ url: string; file: File } | null>(null),
    [copied, confirm] = useConfirmation(),
    isPhone = matchMedia("(pointer: coarse)").matches;
  const canShare = isPhone && navigator.canShare?.({ files: [new File([], name, { type })] }),
    canCopy = !isPhone && "ClipboardItem" in window;
  // In advance, because Safari shares only at the moment of the click.
  useLatest(
    async () => canShare && (ready.value = { url, file: new File([await fetchPng(url)], name, { type }) }),
    [url, canShare],
  );
  async function send() {
    onSend?.();
    const sent = canShare
      ? navigator.share({ files: [ready.value!.file] })
      : navigator.clipboard.write([new ClipboardItem({ [type]: fetchPng(url) })]).then(confirm);
    await sent.catch((error: Error) => error.name === "AbortError" || download(url, name));
  }
  const label = t(`${kind}_download`),
    link = { href: url, download: name, onClick: onSend };
  if (!canShare && !canCopy)
    return (
      <a class="chip solid" {...link}>
        <Icon name="download" />
        {label}
      </a>
    );
  return (
    <div class="row send">
      <Button
        class="chip solid"
        icon={canShare ? "share" : "copy"}
        disabled={canShare && ready.value?.url !== url}
        onClick={send}
      >
        {t(canShare ? `${kind}_share` : copied ? "copied" : `${kind}_copy`)}
      </Button>
      <a class="tool" title={label} aria-label={label} {...link}>
        <Icon name="download" />
      </a>
    </div>
  );
}
