/** Compiles the agent and the executor. Every new Pod starts both, so these builds start quickly. */

import { join } from "node:path";
import { type OutputChunk, type Plugin, rolldown } from "rolldown";
import { addOnParts } from "./add-on-parts.ts";
import { embeddedInterpreters } from "./interpreters.ts";
import { connectionPoolOnly, lateParserOptimization } from "./krt.ts";
import { writeBytecode } from "./step-runner.ts";

const root = join(import.meta.dirname, "../..");

/** The entry point of each program, by the name of its directory. */
const entries = { agent: "bin/programs/agent.ts", executor: "runtime/executor/command.ts" };

/** Adds `agent/` and `executor/` to the programs. */
export async function buildPodPrograms(directory: string): Promise<OutputChunk[]> {
  const chunks: OutputChunk[] = [];
  for (const [name, main] of Object.entries(entries)) chunks.push(...(await buildProgram(main, join(directory, name))));
  return chunks;
}

/** Makes `kruntimes agent` and `kruntimes executor` load those builds, so that a local cluster uses them too. */
export const separatePodPrograms: Plugin = {
  name: "separate-pod-programs",
  resolveId(id, importer) {
    const isEntry =
      importer === join(root, "bin/programs/components.ts") &&
      Object.values(entries).includes(join("bin/programs", id));
    return isEntry ? join(root, "bin/programs/pod-loader.ts") : undefined;
  },
};

/** Adds `kruntimes.cjs` to the programs. */
export async function buildImageLoader(directory: string): Promise<void> {
  await using loader = await rolldown({ cwd: root, input: "bin/programs/image-loader.ts", platform: "node" });
  await loader.write({ file: join(directory, "kruntimes.cjs"), format: "cjs", comments: false });
}

async function buildProgram(main: string, directory: string): Promise<OutputChunk[]> {
  await using build = await rolldown({
    cwd: root,
    input: { main },
    platform: "node",
    checks: { ineffectiveDynamicImport: false },
    plugins: [
      addOnParts((component) => component === "agent"),
      embeddedInterpreters(),
      connectionPoolOnly(),
      lateParserOptimization,
    ],
    // The bundler can remove unused code only from ES modules. It would otherwise include much of the AWS SDK twice.
    resolve: { mainFields: ["module", "main"], alias: { yaml: join(root, "node_modules/yaml/browser/index.js") } },
    onLog(level, log) {
      if (level === "warn") throw new Error(`building ${main}: ${log.message}`);
    },
  });
  const { output } = await build.write({
    dir: directory,
    format: "cjs",
    strict: true,
    dynamicImportInCjs: false,
    comments: false,
    // V8 keeps the source in memory, and needs half as much for ASCII. Names are kept for stack traces.
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
    entryFileNames: "[name].cjs",
    chunkFileNames: "[name]-[hash].cjs",
    // The agent loads all add-ons when it starts, and one chunk loads faster than a dozen.
    codeSplitting: { groups: [{ name: "add-ons", test: /\/add-ons\/[^/]+\/agent\.ts$/ }] },
  });
  const chunks = output.filter((one) => one.type === "chunk");
  await writeBytecode(directory, chunks);
  return chunks;
}
