/**
 * Enforces two architecture rules. Dependencies point in one direction, and only adapters have side effects (clock,
 * randomness, timers, files, sockets, processes).
 */
import { posix } from "node:path";
import manifest from "../../package.json" with { type: "json" };

/** The top-level folders, from the bottom to the top. A folder can import only from earlier rows. */
const levels: readonly (readonly string[])[] = [
  ["util"],
  ["api", "system"],
  ["machines"],
  ["kube"],
  ["clients"],
  ["workflows"],
  ["lib"],
  ["sdk"],
  ["controllers", "runtime", "webhook", "extension-api", "gateway"],
  ["add-ons"],
  ["local"],
  ["console"],
  ["cli"],
];

/** The layers that the cluster's components and the SDK build on. */
const libraries = ["api", "machines", "system", "kube", "clients", "process", "tls", "files", "stores", "workflows"];

/**
 * What each layer may import from, besides itself and `util`. A layer is a folder that has an alias in package.json.
 */
export const layers: Readonly<Record<string, readonly string[]>> = {
  util: [],
  api: [],
  machines: ["api"],
  system: [],
  kube: ["api", "machines", "system"],
  clients: ["api", "system", "kube"],
  tls: ["api", "system", "kube"],
  process: ["api", "machines", "system", "kube", "clients", "tls"],
  "agent-link": ["api", "system", "kube", "process", "tls"],
  serving: ["api", "agent-link", "system", "kube", "process", "tls"],
  files: ["api", "system", "kube", "process", "tls"],
  stores: ["api", "system", "kube", "process", "tls", "files"],
  workflows: ["api", "machines", "system", "kube", "clients"],
  archive: ["api", "system", "kube", "process", "stores", "workflows"],
  controllers: [...libraries, "agent-link", "archive"],
  webhook: libraries,
  "extension-api": [...libraries, "agent-link", "archive", "serving", "sdk"],
  gateway: [...libraries, "agent-link", "serving", "sdk"],
  runtime: [...libraries, "agent-link"],
  apiserver: libraries,
  sdk: libraries,
  "add-ons": [
    ...libraries,
    "agent-link",
    "serving",
    "sdk",
    "controllers",
    "webhook",
    "extension-api",
    "gateway",
    "runtime",
  ],
  local: [
    ...libraries,
    "add-ons",
    "agent-link",
    "archive",
    "serving",
    "controllers",
    "webhook",
    "extension-api",
    "gateway",
    "runtime",
    "apiserver",
  ],
  console: ["api", "machines", "system", "kube", "clients", "process", "tls", "workflows", "sdk", "add-ons"],
  cli: ["api", "machines", "system", "kube", "clients", "process", "tls", "workflows", "sdk", "add-ons"],
};

/** Additional layers that some files may import, mostly where `krt` starts a server in its own process. */
const hosts: Readonly<Record<string, readonly string[]>> = {
  // GitHub's parser does not export its schema.
  "add-ons/github/file/github-parser.ts": ["node_modules"],
  "cli/local/": ["local"],
  "cli/system/machine.ts": ["local"],
  "cli/system/state-directories.ts": ["local"],
  "cli/lint/server.ts": ["apiserver", "local"],
  "cli/commands/console.ts": ["console"],
  "console/server/artifact-files.ts": ["stores"],
};

/** Front ends use `sdk/typescript/` to follow and wait. The console's server forwards watches of any kind unchanged. */
const watching = {
  pattern: /\b(watchObject|createInformer)\(/,
  refusedIn: ["cli/", "console/"],
  but: ["console/server/shared-watches.ts"],
};

/** Packages that a pure layer may use; other layers may use any dependency. */
const packages: Readonly<Record<string, readonly string[]>> = {
  util: ["node:crypto", "yaml", "@exodus/bytes"],
  api: ["@sinclair/typebox", "node:crypto", "node:zlib"],
  machines: ["xstate"],
};

/** Files that may have side effects. A trailing `/` denotes a folder. All other files must use a port. */
export const adapters: readonly string[] = [
  "system/clock.ts",
  "system/code-cache.ts",
  "system/random.ts",
  "system/read-limited.ts",
  "system/testing/virtual-clock.ts",
  "system/testing/eventually.ts",
  "kube/testing/",
  "kube/streamed-response.ts",
  "kube/buffered-response.ts",
  "kube/http-transport.ts",
  "kube/kubeconfig/",
  "kube/proxy.ts",
  "kube/secure-contexts.ts",
  "kube/web-socket.ts",
  "lib/archive/postgres.ts",
  "lib/archive/sqlite.ts",
  "lib/process/api-access.ts",
  "lib/process/buffering-server.ts",
  "lib/process/certificate-files.ts",
  "lib/process/http-server.ts",
  "lib/process/server-limits.ts",
  "lib/process/signals.ts",
  "runtime/testing/executor-contract.ts",
  "runtime/executor/interpreter.ts",
  "runtime/executor/shims.ts",
  "runtime/executor/main.ts",
  "runtime/executor/blocking.ts",
  "runtime/executor/children.ts",
  "runtime/executor/libc.ts",
  "runtime/executor/terminal.ts",
  "runtime/executor/confinement/landlock.ts",
  "runtime/executor/confinement/threads.ts",
  "runtime/executor/confinement/paths.ts",
  "runtime/link/abstract-socket.ts",
  "runtime/link/channel.ts",
  "runtime/link/server.ts",
  "runtime/executor/memory/cgroup.ts",
  "runtime/executor/memory/limit-cgroup.ts",
  "runtime/executor/memory/oom.ts",
  "runtime/executor/usage/disk-reader.ts",
  "runtime/executor/usage/sampler.ts",
  "runtime/executor/memory/own-cgroups.ts",
  "runtime/executor/memory/system.ts",
  "runtime/executor/pipes.ts",
  "runtime/executor/proc-scan.ts",
  "runtime/executor/process.ts",
  "runtime/executor/server.ts",
  "runtime/executor/stderr-logger.ts",
  "runtime/executor/system-links.ts",
  "runtime/testing/test-executor.ts",
  "lib/process/early-port.ts",
  "runtime/injector/copy.ts",
  "runtime/injector/main.ts",
  "runtime/testing/conformance.ts",
  "runtime/testing/shell-program.ts",
  "runtime/testing/landlock.ts",
  "lib/files/anchor.ts",
  "lib/files/remove-tree.ts",
  "lib/files/system-files.ts",
  "lib/files/system-trees.ts",
  "lib/files/native-calls.ts",
  "lib/files/inotify-watcher.ts",
  "runtime/references/system-references.ts",
  "runtime/source/directory-size.ts",
  "runtime/source/install-checkout.ts",
  "runtime/agent/tasks/machine-python.ts",
  "runtime/agent/dependencies/find-changes.ts",
  "runtime/source/run-git.ts",
  "runtime/source/system-git.ts",
  "runtime/agent/artifacts/artifact-route.ts",
  "add-ons/functions/agent/call-route.ts",
  "runtime/agent/artifacts/collection-marks.ts",
  "runtime/agent/workers/worker-port.ts",
  "add-ons/sessions/agent/interpreters/program-files.ts",
  "runtime/agent/listen.ts",
  "add-ons/sessions/agent/stable-root.ts",
  "runtime/agent/services/service-port.ts",
  "workflows/testing/",
  "add-ons/github/builtin/",
  "add-ons/github/runner/system/",
  "add-ons/github/runner/testing/",
  "sdk/typescript/artifacts/allowed-mode.ts",
  "sdk/typescript/artifacts/download-files.ts",
  "lib/agent-link/http-over.ts",
  "sdk/typescript/artifacts/unpack-directory.ts",
  "sdk/typescript/artifacts/upload-artifact.ts",
  "sdk/typescript/batches/inferred-base.ts",
  "sdk/typescript/batches/input-files.ts",
  "sdk/typescript/batches/output-folder.ts",
  "sdk/typescript/sessions/copy-files.ts",
  "sdk/typescript/source/compressed-size.ts",
  "sdk/typescript/source/git-files.ts",
  "sdk/typescript/source/file-selection.ts",
  "sdk/typescript/source/known-archives.ts",
  "sdk/typescript/source/list-folder.ts",
  "sdk/typescript/source/private-files.ts",
  "sdk/typescript/source/pack-folder.ts",
  "runtime/agent/services/store-route.ts",
  "sdk/typescript/cluster/connection.ts",
  "console/read-file.ts",
  "lib/process/server-lifecycle.ts",
  "console/server/sockets.ts",
  "console/server/fetch-with-ca.ts",
  "console/web/browser/",
  "sdk/typescript/functions/code-files.ts",
  "sdk/typescript/gateway/gateway.ts",
  "sdk/typescript/gateway/system-cas.ts",
  "extension-api/server/https-server.ts",
  "add-ons/e2b/routes/connections.ts",
  "add-ons/e2b/routes/exchange.ts",
  "add-ons/e2b/routes/server.ts",
  "add-ons/functions/router/agent-pools.ts",
  "gateway/ports/connections.ts",
  "gateway/ports/listener.ts",
  "gateway/ports/proxy.ts",
  "add-ons/sessions/ports/server.ts",
  "add-ons/sessions/agent/port-tunnels.ts",
  "sdk/typescript/sessions/port-forward.ts",
  "lib/agent-link/port-flags.ts",
  "gateway/server.ts",
  "gateway/webhooks/main.ts",
  "local/apiserver/http/gather.ts",
  "local/apiserver/http/listener.ts",
  "local/apiserver/http/upgrades.ts",
  "local/logs/log-file.ts",
  "local/node/file-lines.ts",
  "local/node/log-segments.ts",
  "local/node/run-activity.ts",
  "local/node/system-directories.ts",
  "local/node/system-processes.ts",
  "local/apiserver/openapi/model-files.ts",
  "local/apiserver/sqlite/database.ts",
  "local/apiserver/sqlite/lock.ts",
  "local/apiserver/sqlite/private-file.ts",
  "local/apiserver/sqlite/reserve.ts",
  "local/node/socket-root.ts",
  "local/node/linked-volumes.ts",
  "local/state/files.ts",
  "lib/agent-link/links.ts",
  "add-ons/sessions/routes/session-relay.ts",
  "lib/process/route-upgrades.ts",
  "runtime/agent/services/pod-key.ts",
  "runtime/logs/spool.ts",
  "runtime/agent/logs/kept-log-route.ts",
  "runtime/agent/logs/replica-page-route.ts",
  "add-ons/functions/router/forward-response.ts",
  "lib/serving/access/credentials.ts",
  "runtime/agent/attempts/isolated-pod.ts",
  "lib/files/disk.ts",
  "lib/files/direct-disk.ts",
  "lib/files/direct-skeletons.ts",
  "lib/files/direct-small-files.ts",
  "lib/stores/digest.ts",
  "cli/system/",
  "cli/mcp/http.ts",
  "add-ons/local.ts",
  "runtime/agent/add-on.ts",
];

const ioModules = new Set([
  "fs",
  "fs/promises",
  "net",
  "tls",
  "http",
  "https",
  "http2",
  "dgram",
  "dns",
  "dns/promises",
  "sqlite",
  "undici",
  "ws",
  "koffi",
  "child_process",
  "worker_threads",
  "timers",
  "timers/promises",
]);

const ioCalls: readonly { readonly pattern: RegExp; readonly instead: string }[] = [
  { pattern: /\bDate\.now\b/, instead: "Clock.now()" },
  { pattern: /\bnew Date\(\s*\)/, instead: "Clock.now()" },
  { pattern: /\bperformance\.now\b/, instead: "Clock.monotonic()" },
  { pattern: /\bprocess\.hrtime\b/, instead: "Clock.monotonic()" },
  { pattern: /\bMath\.random\b/, instead: "Random.next()" },
  { pattern: /\brandomUUID\b/, instead: "Random.uuid()" },
  // A typed parameter marks the declaration of a method with the same name.
  { pattern: /(?<![.\w])(setTimeout|setInterval|setImmediate)\s*\((?!\w+: )/, instead: "Clock.after()" },
];

export interface Finding {
  readonly file: string;
  readonly line: number;
  readonly message: string;
}

/** Blanks out comments, and preserves strings and line numbers. */
export function withoutComments(source: string): string {
  return source.replace(
    /("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`)|(\/\*[\s\S]*?\*\/|\/\/[^\n]*)/g,
    (match, text: string | undefined) => text ?? match.replace(/[^\n]/g, " "),
  );
}

/** The module names that a source imports, with their lines. */
export function importsOf(source: string): { name: string; line: number }[] {
  const pattern = /(?:\bfrom\s*|\bimport\s*\(?\s*)"([^"\n]+)"/g;
  return [...source.matchAll(pattern)].map((match) => ({
    name: match[1] ?? "",
    line: source.slice(0, match.index).split("\n").length,
  }));
}

const isIn = (file: string, prefix: string) => (prefix.endsWith("/") ? file.startsWith(prefix) : file === prefix);
const isAdapter = (file: string) => adapters.some((prefix) => isIn(file, prefix));

/** Reports whether a file has side effects. A file without any does not belong in {@link adapters}. */
export function performsIo(text: string): boolean {
  const source = withoutComments(text);
  return (
    importsOf(source).some(({ name }) => ioModules.has(name.replace(/^node:/, ""))) ||
    ioCalls.some(({ pattern }) => pattern.test(source))
  );
}

/**
 * Checks one file.
 * @param file path from the root of the project, with `/`
 */
export function check(file: string, text: string): Finding[] {
  const layer = layerOf(file);
  const below = layers[layer];
  if (below === undefined || file.endsWith(".test.ts")) return [];

  const allowed = [
    "util",
    ...below,
    ...Object.entries(hosts).flatMap(([prefix, more]) => (isIn(file, prefix) ? more : [])),
  ];
  const source = withoutComments(text);
  const findings: Finding[] = [];
  const find = (line: number, message: string) => findings.push({ file, line, message });

  for (const { name, line } of importsOf(source)) {
    const target = targetLayer(file, name);
    if (target !== undefined) {
      const isAllowed = target === layer || (allowed.includes(target) && !pointsUpward(layer, target));
      if (!isAllowed) find(line, `${layer} must not import ${target} (${name})`);

      continue;
    }

    const only = packages[layer];
    if (only !== undefined && !only.some((one) => name === one || name.startsWith(`${one}/`))) {
      find(line, `${layer} must not import the package ${name}`);
    }

    if (ioModules.has(name.replace(/^node:/, "")) && !isAdapter(file)) {
      find(
        line,
        `${name} belongs into an adapter; take a port instead (scripts/lint/architecture.ts lists the adapters)`,
      );
    }
  }

  const mayWatch = !watching.refusedIn.some((prefix) => isIn(file, prefix)) || watching.but.includes(file);
  const calls = isAdapter(file) ? [] : ioCalls;
  for (const [index, content] of source.split("\n").entries()) {
    for (const { pattern, instead } of calls) {
      const match = pattern.exec(content);
      if (match) find(index + 1, `${match[0].trim()} accesses the system directly; use ${instead}`);
    }

    if (!mayWatch && watching.pattern.test(content)) find(index + 1, "following and waiting belong in sdk/typescript/");
  }

  return findings;
}

/** The layer that an import leads to, or undefined for a package. */
function targetLayer(file: string, name: string): string | undefined {
  if (name.startsWith("#")) return name.slice(1).split("/")[0];
  return name.startsWith(".") ? layerOf(posix.join(posix.dirname(file), name)) : undefined;
}

/** Longest first, because `local/apiserver/` is a layer inside `local/`. */
const folders = Object.entries(manifest.imports)
  .map(([alias, path]) => ({ layer: alias.slice(1, -2), folder: path.slice(2, -1) }))
  .sort((a, b) => b.folder.length - a.folder.length);

const topFolderOf = (layer: string) => folders.find((each) => each.layer === layer)?.folder.split("/")[0] ?? layer;
const levelOf = (folder: string) => levels.findIndex((level) => level.includes(folder));

/** Whether an import from one layer to another leaves its top-level folder, and does not lead to a lower one. */
export function pointsUpward(layer: string, target: string): boolean {
  const [from, to] = [topFolderOf(layer), topFolderOf(target)];
  return from !== to && levelOf(to) >= levelOf(from);
}

/** The layer that a file belongs to, or its top-level folder if it is in none. */
export const layerOf = (file: string): string =>
  folders.find(({ folder }) => file.startsWith(folder))?.layer ?? file.split("/")[0] ?? "";
