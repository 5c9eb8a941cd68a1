/** Compiles the step runner of GitHub workflows. Every step starts it, so this build is made to start quickly. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { type OutputChunk, rolldown } from "rolldown";

const root = join(import.meta.dirname, "../..");

/** The runner uses no package that the other programs do not also contain, so it adds no licences. */
export async function buildStepRunner(directory: string): Promise<void> {
  await writeCommonJs({ main: "bin/programs/github-step-loader.ts" }, directory);
  const chunks = await writeCommonJs({ runner: "bin/programs/github-step.ts" }, directory);
  // The other chunks belong to actions such as setup-node, which take much longer to run than to load.
  await writeBytecode(
    directory,
    chunks.filter(({ isEntry, moduleIds }) => isEntry || moduleIds.some((id) => id.includes("/node_modules/yaml/"))),
  );
}

/** Writes the bytecode that `chunkLoader` uses next to the chunks. */
export async function writeBytecode(directory: string, chunks: readonly OutputChunk[]): Promise<void> {
  const files = chunks.map(({ fileName }) => fileName);
  // A fixed seed and relative paths make the bytecode reproducible. NODE_OPTIONS could set V8 flags that a Pod does
  // not have.
  const args = ["--random-seed=1", join(import.meta.dirname, "code-cache.ts"), ...files];
  await promisify(execFile)(process.execPath, args, { cwd: directory, env: {} });
}

/** CommonJS loads faster than ES modules. */
async function writeCommonJs(input: Record<string, string>, directory: string): Promise<readonly OutputChunk[]> {
  await using build = await rolldown({
    cwd: root,
    input,
    platform: "node",
    // This is the same parser as ES modules, from which the bundler can remove unused code.
    resolve: { alias: { yaml: join(root, "node_modules/yaml/browser/index.js") } },
    onLog(level, log) {
      if (level === "warn") throw new Error(`building the step runner: ${log.message}`);
    },
  });
  const { output } = await build.write({
    dir: directory,
    format: "cjs",
    dynamicImportInCjs: false,
    comments: false,
    entryFileNames: "[name].cjs",
    chunkFileNames: "[name]-[hash].cjs",
  });
  return output.filter((one) => one.type === "chunk");
}
