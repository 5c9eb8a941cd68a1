/**
 * The two rules that keep the architecture what the folder names say: dependencies point one way, and only adapters
 * touch the world (clock, randomness, timers, files, sockets, processes).
 */

/** What each folder may import from, besides itself. Siblings never import each other. */
export const layers: Readonly<Record<string, readonly string[]>> = {
  api: [],
  machines: ["api"],
  kube: ["api", "machines"],
  "agent-link": ["api", "kube"],
  files: ["api", "kube"],
  stores: ["api", "kube", "files"],
  workflows: ["api", "machines", "kube", "stores"],
  controllers: ["api", "agent-link", "machines", "kube", "files", "stores", "workflows"],
  webhook: ["api", "machines", "kube", "files", "stores", "workflows"],
  "extension-api": ["api", "agent-link", "machines", "kube", "files", "stores", "workflows", "client"],
  gateway: ["api", "agent-link", "machines", "kube", "files", "stores", "workflows", "client"],
  runtime: ["api", "agent-link", "machines", "kube", "files", "stores", "workflows"],
  apiserver: ["api", "machines", "kube", "files", "stores", "workflows"],
  client: ["api", "machines", "kube", "files", "stores", "workflows"],
  local: [
    "api",
    "agent-link",
    "machines",
    "kube",
    "files",
    "stores",
    "workflows",
    "controllers",
    "webhook",
    "extension-api",
    "gateway",
    "runtime",
    "apiserver",
  ],
  console: ["api", "machines", "kube", "workflows", "client"],
  cli: ["api", "machines", "kube", "workflows", "client"],
};

/** Where `krt` is no client but starts a server in its own process, and the folders that these places may import besides. */
const hosts: Readonly<Record<string, readonly string[]>> = {
  "cli/local/": ["local"],
  "cli/system/machine.ts": ["local"],
  "cli/lint/server.ts": ["apiserver", "local"],
  "cli/commands/console.ts": ["console", "local"],
};

/** Front ends follow and wait by `client/`. The console's server passes watches on as they are, whatever their kind. */
const watching = {
  pattern: /\b(watchObject|createInformer)\(/,
  refusedIn: ["cli/", "console/"],
  but: ["console/server/shared-watches.ts"],
};

/** Packages that a pure layer may use; other layers may use any dependency. */
const packages: Readonly<Record<string, readonly string[]>> = {
  api: ["@sinclair/typebox", "node:crypto"],
  machines: ["xstate"],
};

/** Files whose business is to touch the world; a trailing `/` names a folder. Everything else takes a port. */
export const adapters: readonly string[] = [
  "kube/system-clock.ts",
  "kube/system-random.ts",
  "kube/testing/virtual-clock.ts",
  "kube/testing/",
  "kube/streamed-answer.ts",
  "kube/whole-answer.ts",
  "kube/http-transport.ts",
  "kube/kubeconfig.ts",
  "kube/kubeconfig/",
  "kube/proxy.ts",
  "kube/web-socket.ts",
  "kube/process/api-access.ts",
  "kube/process/certificate-files.ts",
  "kube/process/http-server.ts",
  "kube/process/server-limits.ts",
  "kube/process/signals.ts",
  "runtime/testing/executor-contract.ts",
  "runtime/executor/interpreter.ts",
  "runtime/executor/main.ts",
  "runtime/executor/blocking.ts",
  "runtime/executor/children.ts",
  "runtime/executor/libc.ts",
  "runtime/link/direct-channel.ts",
  "runtime/link/direct-server.ts",
  "runtime/executor/memory/cgroup.ts",
  "runtime/executor/memory/oom.ts",
  "runtime/executor/memory/own-cgroups.ts",
  "runtime/executor/memory/system.ts",
  "runtime/executor/pipes.ts",
  "runtime/executor/proc-scan.ts",
  "runtime/executor/process.ts",
  "runtime/executor/server.ts",
  "runtime/executor/stderr-logger.ts",
  "runtime/testing/test-executor.ts",
  "runtime/injector/main.ts",
  "runtime/proto/conformance.ts",
  "runtime/proto/shell-program.ts",
  "files/anchor.ts",
  "files/remove-tree.ts",
  "files/system-files.ts",
  "runtime/references/system-references.ts",
  "runtime/source/directory-size.ts",
  "runtime/source/place-checkout.ts",
  "runtime/source/run-git.ts",
  "runtime/source/system-git.ts",
  "runtime/agent/artifact-server-http.ts",
  "runtime/agent/functions/call-route.ts",
  "runtime/agent/collection-marks.ts",
  "runtime/agent/functions/worker-port.ts",
  "runtime/agent/listen.ts",
  "runtime/agent/service-port.ts",
  "workflows/testing/",
  "client/artifacts/download-files.ts",
  "client/artifacts/http-over.ts",
  "client/cluster/connection.ts",
  "console/read-file.ts",
  "kube/process/server-life.ts",
  "console/server/sockets.ts",
  "console/server/trusting-fetch.ts",
  "console/web/browser/",
  "client/gateway/gateway.ts",
  "client/gateway/system-cas.ts",
  "extension-api/server/https-server.ts",
  "gateway/functions/agent-pools.ts",
  "gateway/server.ts",
  "apiserver/http/gather.ts",
  "apiserver/http/listener.ts",
  "apiserver/http/port-forward.ts",
  "apiserver/http/upgrades.ts",
  "local/logs/log-file.ts",
  "local/node/file-lines.ts",
  "local/node/log-segments.ts",
  "local/node/system-directories.ts",
  "local/node/system-processes.ts",
  "apiserver/openapi/model-files.ts",
  "apiserver/sqlite/database.ts",
  "apiserver/sqlite/lock.ts",
  "apiserver/sqlite/private-file.ts",
  "apiserver/sqlite/reserve.ts",
  "local/state/files.ts",
  "agent-link/links.ts",
  "agent-link/session-relay.ts",
  "kube/process/route-upgrades.ts",
  "runtime/agent/pod-key.ts",
  "runtime/logs/spool.ts",
  "runtime/agent/kept-log-route.ts",
  "gateway/functions/pass-answer.ts",
  "gateway/access/credentials.ts",
  "runtime/agent/one-run.ts",
  "files/disk.ts",
  "files/direct-disk.ts",
  "files/direct-skeletons.ts",
  "cli/system/",
  "cli/mcp/http.ts",
];

const worldModules = new Set([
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
  "child_process",
  "worker_threads",
  "timers",
  "timers/promises",
]);

const worldCalls: readonly { readonly pattern: RegExp; readonly instead: string }[] = [
  { pattern: /\bDate\.now\b/, instead: "Clock.now()" },
  { pattern: /\bnew Date\(\s*\)/, instead: "Clock.now()" },
  { pattern: /\bperformance\.now\b/, instead: "Clock.monotonic()" },
  { pattern: /\bprocess\.hrtime\b/, instead: "Clock.monotonic()" },
  { pattern: /\bMath\.random\b/, instead: "Random.next()" },
  { pattern: /\brandomUUID\b/, instead: "Random.uuid()" },
  { pattern: /(?<![.\w])(setTimeout|setInterval|setImmediate)\s*\(/, instead: "Clock.after()" },
];

export interface Finding {
  readonly file: string;
  readonly line: number;
  readonly message: string;
}

/** Blanks comments, keeps strings and line numbers. */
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

const isIn = (file: string, place: string) => (place.endsWith("/") ? file.startsWith(place) : file === place);
const isAdapter = (file: string) => adapters.some((place) => isIn(file, place));

/** Whether a file touches the world. One in {@link adapters} that does not needs no place there. */
export function touchesWorld(text: string): boolean {
  const source = withoutComments(text);
  return (
    importsOf(source).some(({ name }) => worldModules.has(name.replace(/^node:/, ""))) ||
    worldCalls.some(({ pattern }) => pattern.test(source))
  );
}

/**
 * Checks one file.
 * @param file path from the root of the project, with `/`
 */
export function check(file: string, text: string): Finding[] {
  const layer = file.split("/")[0] ?? "";
  const below = layers[layer];
  if (below === undefined || file.endsWith(".test.ts")) return [];
  const allowed = [...below, ...Object.entries(hosts).flatMap(([place, more]) => (isIn(file, place) ? more : []))];
  const source = withoutComments(text);
  const findings: Finding[] = [];
  const find = (line: number, message: string) => findings.push({ file, line, message });

  for (const { name, line } of importsOf(source)) {
    const target = targetLayer(file, name);
    if (target !== undefined) {
      if (target !== layer && !allowed.includes(target)) find(line, `${layer} must not import ${target} (${name})`);
      continue;
    }
    const only = packages[layer];
    if (only !== undefined && !only.some((one) => name === one || name.startsWith(`${one}/`))) {
      find(line, `${layer} must not import the package ${name}`);
    }
    if (worldModules.has(name.replace(/^node:/, "")) && !isAdapter(file)) {
      find(
        line,
        `${name} belongs into an adapter; take a port instead (scripts/lint/architecture.ts lists the adapters)`,
      );
    }
  }
  const mayWatch = !watching.refusedIn.some((place) => isIn(file, place)) || watching.but.includes(file);
  const calls = isAdapter(file) ? [] : worldCalls;
  for (const [index, content] of source.split("\n").entries()) {
    for (const { pattern, instead } of calls) {
      const match = pattern.exec(content);
      if (match) find(index + 1, `${match[0].trim()} touches the world; use ${instead}`);
    }
    if (!mayWatch && watching.pattern.test(content)) find(index + 1, "following and waiting belong into client/");
  }
  return findings;
}

/** The layer that an import leads to, or undefined for a package. */
function targetLayer(file: string, name: string): string | undefined {
  if (name.startsWith("#")) return name.slice(1).split("/")[0];
  if (!name.startsWith(".")) return undefined;
  const parts = file.split("/").slice(0, -1);
  for (const part of name.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== ".") parts.push(part);
  }
  return parts[0];
}
