// Files are dropped anywhere on the page, pasted, or chosen; of folders, what lies in them.
import { part } from "./ask.js";
import { mended } from "./mend.js";
import { addPainted, isForOwn } from "./own.js";
import { add, addKnown } from "./tray.js";

const KINDS = /\.(mkv|mov|avi|mxf|webm|y4m|tiff?|mp4|m4v|mts|m2ts|ts|mpe?g|wmv|flv|gif|apng|webp|png|jpe?g|bmp|heic|heif|avif)$/i;
const known = (file) => /^(video|image)\//.test(file.type) || KINDS.test(file.name);

export function watchDrop() {
  for (const input of [part("#sv-file"), part("#sv-folder")]) {
    input.addEventListener("change", () => {
      const files = [...input.files];
      add(input.webkitdirectory ? files.filter(known) : files);
      input.value = "";
    });
  }
  part("#sv-add").addEventListener("click", () => part("#sv-file").click());
  for (const name of ["dragenter", "dragover"]) {
    document.addEventListener(name, (event) => {
      if (![...event.dataTransfer.types].includes("Files")) return;
      event.preventDefault();
      document.body.classList.add("sv-over");
    });
  }
  document.addEventListener("dragleave", (event) => event.relatedTarget || document.body.classList.remove("sv-over"));
  document.addEventListener("drop", async (event) => {
    document.body.classList.remove("sv-over");
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    const files = await dropped(event.dataTransfer);
    (isForOwn(files) ? addPainted : add)(files);
  });
  document.addEventListener("paste", (event) => {
    const files = [...(event.clipboardData?.files ?? [])];
    if (!files.length) return;
    event.preventDefault();
    (isForOwn(files) ? addPainted : add)(files);
  });
  part("#sv-path").addEventListener("submit", async (event) => {
    event.preventDefault();
    const wrong = part("#sv-path .sv-alert");
    mended(wrong, null);
    await addKnown(part("#sv-path-name").value.trim()).catch((error) => mended(wrong, error));
  });
}

async function dropped(transfer) {
  const entries = [...transfer.items].map((item) => item.webkitGetAsEntry?.()).filter(Boolean);
  if (!entries.some((entry) => entry.isDirectory)) return [...transfer.files];
  return (await Promise.all(entries.map((entry) => inside(entry)))).flat();
}

async function inside(entry) {
  if (entry.isFile) {
    const file = await new Promise((resolve, reject) => entry.file(resolve, reject));
    return known(file) ? [file] : [];
  }
  const [reader, found] = [entry.createReader(), []];
  for (;;) { // it gives a hundred at a time
    const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (!some.length) break;
    found.push(...some);
  }
  found.sort((one, other) => one.name.localeCompare(other.name, undefined, { numeric: true }));
  return (await Promise.all(found.map(inside))).flat();
}
