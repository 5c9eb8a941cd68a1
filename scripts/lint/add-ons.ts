/**
 * Enforces that the core does not import an add-on. The core is every file of a layer that no add-on lists. `api/` is
 * the shared contract, so it belongs to no add-on. Add-ons may import the core and each other.
 */
import { posix } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { type Finding, importsOf, layerOf, layers, withoutComments } from "./architecture.ts";

/** The path prefixes of each add-on. */
export const addOns: Readonly<Record<string, readonly string[]>> = {
  sessions: [
    "add-ons/sessions/",
    "cli/commands/mcp",
    "cli/commands/session",
    "cli/local/keep-sessions.ts",
    "cli/mcp/",
    "cli/sessions/",
    "console/server/session-access.ts",
    "console/server/session-download.ts",
    "console/server/terminal-relay.ts",
    "console/web/browser/terminal.ts",
    "console/web/live/shell.ts",
    "console/web/parts/session-",
    "extension-api/server/session-",
    "gateway/ports/",
    "gateway/sessions/",
    "kube/port-stream.ts",
    "lib/agent-link/opening-session.ts",
    "lib/agent-link/port-",
    "lib/agent-link/session-",
    "machines/session",
    "runtime/agent/interpreters/",
    "runtime/agent/ports/",
    "runtime/agent/services/service-host.ts",
    "runtime/agent/services/service-mode.ts",
    "runtime/agent/sessions/",
    "sdk/typescript/gateway/session-",
    "sdk/typescript/sessions/",
    "webhook/session-",
  ],
  functions: [
    "add-ons/functions/",
    "cli/commands/function",
    "cli/functions/",
    "cli/output/describe-function.ts",
    "console/server/function-",
    "console/server/test-call.ts",
    "console/web/pages/function",
    "console/web/parts/function-",
    "controllers/function/",
    "extension-api/functions/",
    "gateway/function",
    "lib/serving/functions/",
    "machines/function",
    "runtime/agent/functions/",
    "runtime/agent/handlers/",
    "sdk/typescript/functions/",
    "sdk/typescript/gateway/function-",
    "sdk/typescript/logs/function-",
    "webhook/function",
  ],
  batches: [
    "add-ons/batches/",
    "cli/batches/",
    "cli/commands/batch.ts",
    "cli/commands/map.ts",
    "console/server/batch-",
    "console/web/pages/batch",
    "controllers/batch/",
    "controllers/workflow-run/job/batch.ts",
    "extension-api/results/",
    "lib/stores/batch-",
    "machines/batch",
    "runtime/agent/batches/",
    "sdk/typescript/batch",
    "webhook/batch",
    "workflows/jobs/batch.ts",
  ],
  github: [
    "add-ons/github/",
    "cli/commands/workflow-import.ts",
    "cli/github/",
    "cli/local/act-hints.ts",
    "cli/manifests/github.ts",
    "console/server/github-",
    "controllers/workflow-run/step/github-uploads.ts",
    "controllers/workflow-run/step/github.ts",
    "workflows/github/",
  ],
  e2b: ["add-ons/e2b/", "cli/commands/e2b.ts", "gateway/e2b/", "sdk/typescript/gateway/e2b.ts"],
};

/** The files that may import any add-on, because their job is to put the parts together. */
export const assembly: readonly string[] = [
  // Entry points of processes, with their flags and servers.
  "add-ons/index.ts",
  "cli/main.ts",
  "cli/load-commands.ts",
  "cli/system/environment.ts",
  "console/server/server.ts",
  "console/web/main.tsx",
  "runtime/agent/add-on.ts",
  "runtime/agent/main.ts",
  "runtime/agent/services/service-port.ts",
  // Tables of implementations.
  "cli/kinds/kinds.ts",
  "controllers/workflow-run/job/child-kinds.ts",
  "machines/index.ts",
  "runtime/agent/run-modes.ts",
  "workflows/jobs/kinds.ts",
  // The SDK's clients.
  "sdk/typescript/client.ts",
  "sdk/typescript/cluster/cluster.ts",
  "sdk/typescript/cluster/route.ts",
  "sdk/typescript/gateway/connect.ts",
  "sdk/typescript/gateway/route.ts",
  "sdk/typescript/index.ts",
  // Commands and pages that offer several features.
  "cli/commands/cancel.ts",
  "cli/commands/workflow-deploy.ts",
  "cli/commands/workflow-lint.ts",
  "cli/commands/workflow-run.ts",
  "cli/commands/workflow.ts",
  "cli/local/down.ts",
  "cli/local/prepare.ts",
  "cli/local/preview.ts",
  "cli/local/run.ts",
  "cli/local/up.ts",
  "cli/cluster/exec-in-job.ts",
  "cli/cluster/exec-step.ts",
  "cli/cluster/workflow-failures.ts",
  "cli/cluster/workflow-logs.ts",
  "cli/local/failures.ts",
  "console/server/run-routes.ts",
  "console/web/pages/run.tsx",
];

const addOnOf = (file: string): string | undefined =>
  Object.entries(addOns).find(([, prefixes]) => prefixes.some((prefix) => file.startsWith(prefix)))?.[0];

/** Returns the path of an imported file, or the name of a package. */
export function resolveImport(file: string, name: string): string {
  if (name.startsWith(".")) return posix.join(posix.dirname(file), name);

  const alias = Object.entries(manifest.imports).find(([pattern]) => name.startsWith(pattern.slice(0, -1)));
  return alias === undefined ? name : posix.join(alias[1].slice(0, -1), name.slice(alias[0].length - 1));
}

/**
 * Checks one file. Imports of types count, and so do dynamic imports.
 * @param file path from the root of the project, with `/`
 */
export function checkAddOns(file: string, text: string): Finding[] {
  const isTest = /\.test\.tsx?$|\/testing\//.test(file);
  if (isTest || layers[layerOf(file)] === undefined || addOnOf(file) !== undefined || assembly.includes(file))
    return [];
  return importsOf(withoutComments(text))
    .map(({ name, line }) => ({ target: resolveImport(file, name), line }))
    .filter(({ target }) => addOnOf(target) !== undefined)
    .map(({ target, line }) => ({
      file,
      line,
      message: `the core must not import the ${addOnOf(target)} add-on (${target}); move the shared code into the core, or take an interface (see scripts/lint/add-ons.ts)`,
    }));
}
