/** What the builds of the web UI and the browser app share. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const here = dirname(fileURLToPath(import.meta.url));

/** Options for esbuild. An entry point that imports the front end also gets a style sheet of the same name. */
export const common = {
  bundle: true, minify: true, format: "esm", target: ["chrome111", "firefox121", "safari16.4"], charset: "utf8", absWorkingDir: here, logLevel: "warning",
  legalComments: "none", metafile: true,
};

/** The licences of all packages whose code is in these builds, and of those in `more`. */
export function licences(builds, more = []) {
  const paths = builds.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  const packages = new Set([...more, ...paths.flatMap(path => path.match(/node_modules\/((?:@[^/]+\/)?[^/]+)/)?.[1] ?? [])]);
  return [...packages].sort().map(name => {
    const folder = join(here, "node_modules", name), about = JSON.parse(readFileSync(join(folder, "package.json")));
    const text = readdirSync(folder).find(file => /^licen[cs]e/i.test(file));
    return `${name} ${about.version}: ${about.license}\nSource: https://www.npmjs.com/package/${name}\n\n${text ? readFileSync(join(folder, text), "utf8") : ""}\n`;
  }).join(`${"-".repeat(80)}\n`);
}
