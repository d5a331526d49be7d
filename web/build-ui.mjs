/**
 * Builds the front end of `scenivid ui` into the Python package: npm run build:ui
 * The bundle is committed, so that installing needs no Node.js. With --check, nothing is written, and it fails if the bundle is stale.
 */
import { build } from "esbuild";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { common, here, licences } from "./bundle.mjs";

const outdir = join(here, "../scenivid/ui/static");
const built = await build({ ...common, entryPoints: ["src/http/main.ts"], outdir, write: false });
for (const { path, text } of [...built.outputFiles, { path: join(outdir, "licences.txt"), text: licences([built]) }]) {
  if (!process.argv.includes("--check")) writeFileSync(path, text);
  else if (!existsSync(path) || readFileSync(path, "utf8").replaceAll("\r\n", "\n") !== text.replaceAll("\r\n", "\n")) {
    console.error(`${path} doesn't match its source: run \`npm run build:ui --prefix web\` and commit the result`);
    process.exitCode = 1;
  }
}
