/** Builds the explorer as one HTML file that contains its styles, its data, and the real machines of both revisions. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { rolldown } from "rolldown";
import { diagramStyles } from "../pictures.ts";
import type { ExplorerData, Side } from "./data.ts";

const web = join(import.meta.dirname, "web");

/** @param machines the path of `machines/index.ts` for each revision that has statecharts */
export async function explorerPage(data: ExplorerData, machines: ReadonlyMap<Side, string>): Promise<string> {
  const script = await bundle([
    `import { start } from ${JSON.stringify(join(web, "app.tsx"))};`,
    ...[...machines].map(([side, path]) => `import { lifecycles as ${side} } from ${JSON.stringify(path)};`),
    `start({ ${[...machines.keys()].join(", ")} });`,
  ]);
  // Neither script element may contain text that an HTML parser would take for a closing tag or a comment.
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>kruntimes statecharts</title>
<style>${diagramStyles}${readFileSync(join(web, "explorer.css"), "utf8")}</style>
<body>
<script id="data" type="application/json">${JSON.stringify(data).replaceAll("<", "\\u003c")}</script>
<script type="module">${script.replace(/<(?=\/script|!--)/gi, "\\x3c")}</script>
</body>
</html>
`;
}

async function bundle(entry: readonly string[]): Promise<string> {
  const id = "\0explorer";
  const build = await rolldown({
    cwd: web,
    input: id,
    platform: "browser",
    tsconfig: join(web, "tsconfig.json"),
    plugins: [
      {
        name: "explorer-entry",
        resolveId: (source) => (source === id ? id : undefined),
        load: (source) => (source === id ? entry.join("\n") : undefined),
      },
    ],
    onLog(level, log) {
      if (level === "warn") throw new Error(`could not build the explorer: ${log.message}`);
    },
  });
  try {
    return (await build.generate({ format: "esm", minify: true })).output[0].code;
  } finally {
    await build.close();
  }
}
