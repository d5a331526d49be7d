/**
 * Builds the page into a folder that `export_styles.py` has begun: node build.mjs ../build/web
 */
import { build } from "esbuild";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { common, here, licences } from "./bundle.mjs";

const out = resolve(process.argv[2] ?? join(here, "../build/web"));
if (!existsSync(join(out, "styles/styles.json"))) throw new Error(`no styles in ${out}: run export_styles.py first`);
for (const name of readdirSync(out)) if (!["styles", "sample", "installation.html"].includes(name)) rmSync(join(out, name), { recursive: true });

const options = { ...common, outdir: out, conditions: ["onnxruntime-web-use-extern-wasm"] };
const WORKER = "src/browser/engine/worker.ts", PAGE = { in: "src/browser/main.tsx", out: "page" };
const worker = await build({ ...options, entryPoints: [WORKER], splitting: true, chunkNames: "runtime-[hash]" });
cpSync(join(here, "static"), out, { recursive: true });

// WebAssembly is packed here, so that it is small on every server.
const runtime = join(here, "node_modules/onnxruntime-web/dist");
for (const [from, to] of [["ort-wasm-simd-threaded", "runtime"], ["ort-wasm-simd-threaded.jspi", "runtime-gpu"]]) {
  cpSync(join(runtime, `${from}.mjs`), join(out, `${to}.mjs`));
  writeFileSync(join(out, `${to}.wasm.gz`), gzipSync(readFileSync(join(runtime, `${from}.wasm`)), { level: 9 }));
}
// The page is built again below, when the names and the version of all files are known.
const draft = await build({ ...options, entryPoints: [PAGE] });
writeFileSync(join(out, "licences.txt"), licences([worker, draft], ["onnxruntime-web"]));

const names = readdirSync(out, { recursive: true, withFileTypes: true }).filter(entry => entry.isFile())
  .map(entry => join(entry.parentPath, entry.name).slice(out.length + 1).replaceAll("\\", "/")).sort();
const packed = name => (name.endsWith(".gz") ? readFileSync(join(out, name)) : gzipSync(readFileSync(join(out, name)))).length;
const hash = createHash("sha256");
for (const name of names) hash.update(name).update(readFileSync(join(out, name)));
hash.update(readFileSync(join(here, "src/browser/offline-worker.ts")));
const version = hash.digest("hex").slice(0, 12);
const styles = names.filter(name => name.startsWith("styles/"));
// Larger of the two runtimes: what a first visit loads at most.
const needed = [...styles, ...names.filter(name => name.startsWith("runtime-gpu") || name === "worker.js")];
const imported = Object.values(worker.metafile.outputs).find(({ entryPoint }) => entryPoint === WORKER).imports;
const chunks = imported.filter(({ kind }) => kind === "import-statement").map(({ path }) => basename(path));
const precached = [...chunks, ...names.filter(name => !name.startsWith("runtime") && !name.endsWith(".gz") && !["index.html", "licences.txt", "sample/clip.mp4"].includes(name))];
// Files that must match each other go into a folder named after the release.
const versioned = name => /^(page\.|worker\.js|runtime|styles)/.test(name);
const address = name => (versioned(name) ? `${version}/${name}` : name);
const files = {
  version,
  bytes: needed.reduce((sum, name) => sum + packed(name), 0),
  page: [".", ...precached.map(address)],
  styles: styles.map(address),
  offered: JSON.parse(readFileSync(join(out, "styles/styles.json"))).styles.map(({ name, description, ink }) => ({ name, description, defaults: { ink } })),
};
const define = { FILES: JSON.stringify(files) };
await build({ ...options, define, entryPoints: [PAGE, { in: "src/browser/offline-worker.ts", out: "offline" }] });

const first = precached.reduce((sum, name) => sum + (name === "worker.js" ? 0 : packed(name)), packed("index.html"));
mkdirSync(join(out, version));
for (const name of readdirSync(out).filter(versioned)) renameSync(join(out, name), join(out, version, name));
const index = join(out, "index.html");
writeFileSync(index, readFileSync(index, "utf8").replace(/"(page\.(?:js|css))"/g, `"${version}/$1"`));
console.log(`${out}: ${(first / 1e6).toFixed(2)} MB for the first screen, then ${(files.bytes / 1e6).toFixed(2)} MB to stylize (compressed)`);
