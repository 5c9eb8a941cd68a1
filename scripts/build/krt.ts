/** Compiles krt. People and scripts start it for single requests, so this build is made to start quickly. */

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { type OutputChunk, type Plugin, rolldown } from "rolldown";
import { addOnParts } from "./add-on-parts.ts";

const root = join(import.meta.dirname, "../..");

/** The components that krt runs in its own process, for a local cluster and for its checks of workflows. */
const usedComponents = ["compiler", "controller", "local", "webhook"];

/** Writes the entry points, and the chunks in the form that `bin/programs/krt-loader.ts` loads. */
export async function buildKrt(directory: string, plugins: Plugin[], external: string[]): Promise<OutputChunk[]> {
  await using build = await rolldown({
    cwd: root,
    input: { main: "cli/main.ts" },
    platform: "node",
    external,
    checks: { ineffectiveDynamicImport: false },
    plugins: [
      ...plugins,
      addOnParts((component) => usedComponents.includes(component)),
      connectionPoolOnly(),
      lateParserOptimization,
      lazyWrappers,
    ],
    onLog(level, log) {
      if (level === "warn") throw new Error(`building krt: ${log.message}`);
    },
  });
  const { output } = await build.write({
    dir: directory,
    format: "cjs",
    strict: true,
    dynamicImportInCjs: false,
    comments: false,
    // Names are kept, so that stack traces stay readable.
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
    postBanner: "(function (exports, require, module, __filename, __dirname) {",
    postFooter: "})",
    entryFileNames: "krt-[name].cjs",
    chunkFileNames: "krt-[name]-[hash].cjs",
    codeSplitting: { groups: [{ name: "start", tags: ["$initial"] }] },
  });
  const chunks = output.filter((one) => one.type === "chunk");
  for (const { code, fileName } of chunks) {
    if (Buffer.byteLength(code) !== code.length) throw new Error(`building krt: ${fileName} is not ASCII`);
  }

  for (const name of ["krt", "kubectl_complete-krt"]) chunks.push(await writeEntryPoint(name, directory));
  return chunks;
}

async function writeEntryPoint(name: string, directory: string): Promise<OutputChunk> {
  const resolveId = (id: string) =>
    id.endsWith("/cli/main.ts") ? join(root, "bin/programs/krt-loader.ts") : undefined;
  const plugins = [{ name: "krt-loader", resolveId }];
  await using build = await rolldown({ cwd: root, input: `bin/programs/${name}.ts`, platform: "node", plugins });
  return (await build.write({ file: join(directory, `${name}.mjs`), codeSplitting: false })).output[0];
}

/**
 * V8 compiles a function in parentheses immediately, even if it wraps a module that is never used. Rolldown's option
 * `pifeForModuleWrappers` does not remove these parentheses.
 */
const lazyWrappers: Plugin = {
  name: "lazy-wrappers",
  renderChunk: (code) => code.replace(/^var require_\S+ = .*?\(\((?=\(exports)/gm, "$&0, "),
};

/**
 * undici's entry point also initializes fetch, WebSockets, caches, mocks and HTTP/2, which the API clients do not use.
 */
export function connectionPoolOnly(): Plugin {
  const id = join(root, "node_modules/undici/connection-pool.mjs");
  const code = `import request from "./lib/api/api-request.js";
    import Dispatcher from "./lib/dispatcher/dispatcher.js";
    export { default as buildConnector } from "./lib/core/connect.js";
    export { default as Pool } from "./lib/dispatcher/pool.js";
    Dispatcher.prototype.request = request;`;
  const isClient = (file = "") => ["kube/", "sdk/"].some((folder) => file.startsWith(join(root, folder)));
  return {
    name: "connection-pool-only",
    resolveId: { filter: { id: /^undici$/ }, handler: (_, importer) => (isClient(importer) ? id : undefined) },
    load: { filter: { id: /undici\/connection-pool\.mjs$/ }, handler: () => code },
    transform: {
      filter: { id: /undici\/lib\/dispatcher\/client\.js$/ },
      handler: (source) => source.replace("require('./client-h2.js')", "(...args) => $&(...args)"),
    },
  };
}

/**
 * V8 optimizes undici's HTTP parser, which is WebAssembly, after the first few responses. That takes a large part of the
 * start of an agent or of krt. With a larger budget, only a busy process pays for it. The flag returns to its default at
 * once, because V8 rejects all bytecode, including Node's, while a flag differs.
 */
export const lateParserOptimization: Plugin = {
  name: "late-parser-optimization",
  transform: {
    filter: { id: /undici\/lib\/dispatcher\/client-h1\.js$/ },
    handler(source) {
      const create = "llhttpInstance = lazyllhttp()";
      const v8Options = execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
      const usual = /default: (--wasm-tiering-budget=\d+)/.exec(v8Options)?.[1];
      if (usual === undefined || !source.includes(create)) this.error("V8 or undici has changed; update this plugin");

      // krt runs on the user's Node, and another version of V8 can lack the flag or have another default.
      const isSameV8 = `process.versions.v8.startsWith("${process.versions.v8.split(".", 2).join(".")}.")`;
      const set = (flag: string) => `if (${isSameV8}) require("node:v8").setFlagsFromString("${flag}");`;
      return source.replace(create, `${set("--wasm-tiering-budget=2000000000")} ${create}; ${set(usual)}`);
    },
  },
};
