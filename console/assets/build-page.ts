import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { readText } from "../read-file.ts";
import { xtermWithoutInlineStyles } from "./xterm-plugin.ts";

const web = fileURLToPath(new URL("../web", import.meta.url));

/** Files that are copied unchanged. */
const otherFiles = ["style.css", "icon.svg"];

/** The page, ready to be served. */
export interface BuiltPage {
  /** File contents by URL path, e.g. `/index.html`. */
  readonly files: readonly (readonly [path: string, text: string])[];
  /** The paths of all bundled modules. */
  readonly modules: readonly string[];
}

/** Builds the page from its sources, in memory. */
export async function buildPage(): Promise<BuiltPage> {
  const build = await rolldown({
    cwd: web,
    input: "main.tsx",
    platform: "browser",
    plugins: [xtermWithoutInlineStyles],
    tsconfig: "tsconfig.json",
    transform: { define: { "process.env.NODE_ENV": '"production"' } },
    onLog(level, log) {
      // This warning depends on how busy the machine is.
      if (log.code === "PLUGIN_TIMINGS") return;
      if (level === "warn") throw new Error(`building the page: ${log.message}`);
    },
  });
  const { output } = await build.generate({
    format: "esm",
    minify: true,
    entryFileNames: "assets/[name]-[hash].js",
    chunkFileNames: "assets/[name]-[hash].js",
  });
  await build.close();
  const scripts = output.filter((one) => one.type === "chunk");
  const entry = scripts.find(({ isEntry }) => isEntry)?.fileName ?? "";
  const [index = "", ...texts] = await Promise.all(["index.html", ...otherFiles].map(readWithImports));
  const others = otherFiles.map((name, at) => {
    const text = texts[at] ?? "";
    return { name, text, path: `/assets/${name.replace(".", `-${digest(text)}.`)}` };
  });
  const page = others.reduce(
    (html, { name, path }) => html.replace(`./${name}`, path),
    index.replace("./main.tsx", `/${entry}`),
  );
  return {
    files: [
      ["/index.html", page],
      ...others.map(({ path, text }) => [path, text] as const),
      ...scripts.map(({ fileName, code }) => [`/${fileName}`, code] as const),
    ],
    modules: scripts.flatMap(({ moduleIds }) => moduleIds),
  };
}

/** Reads a file, and replaces each CSS `@import` in it with the file that the import names. */
async function readWithImports(name: string): Promise<string> {
  const parts = (await readText(join(web, name))).split(/^@import "(.+)";$/m);
  return (
    await Promise.all(parts.map((part, at) => (at % 2 === 1 ? readWithImports(join(dirname(name), part)) : part)))
  ).join("");
}

/** Browsers cache these files forever, so their names change with their contents. */
const digest = (text: string) => createHash("sha256").update(text).digest("hex").slice(0, 8);
