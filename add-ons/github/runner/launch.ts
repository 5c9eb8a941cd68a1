/**
 * How a child Run starts the step runner. The controller imports this file, so it must not import the runner itself.
 */

import { podPaths } from "#api/runtimes/pod-layout.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { StepRequest } from "#workflows/step-runner/protocol.ts";

/** The limit on `source.inline`. */
const maxBytes = 256 * 1024;

/** With these arguments, a short step ends before the first garbage collection, and Node.js starts fewer threads. */
export const stepNodeArguments: readonly string[] = [
  "--min-semi-space-size=4",
  "--max-semi-space-size=4",
  "--v8-pool-size=1",
];

/**
 * The injector copies kruntimes into every Pod that uses the built-in executor. A local cluster has no such volume, so
 * it sets two variables instead.
 */
const findProgram = `program=\${KRUNTIMES_PROGRAM:-${podPaths.executor}/kruntimes}`;
const runner = `\${KRUNTIMES_NODE:+"$KRUNTIMES_NODE" ${stepNodeArguments.join(" ")}} "$program" github-step`;

/** The shell never reads past `exec`. */
const header = `#!/bin/sh
${findProgram}
[ -f "$program" ] || { echo "::error::GitHub workflows require a Runtime with the built-in executor (server.type: Injected)"; exit 127; }
exec ${runner} "$0"
`;

/**
 * Returns the part of a Run's spec that executes the request. The script's last line is the request as JSON.
 *
 * @throws an error if the request does not fit into a Run
 */
export function launch(request: StepRequest): { readonly source: { readonly inline: string } } {
  const inline = `${header}# ${JSON.stringify(request)}\n`;
  const bytes = new TextEncoder().encode(inline).length;
  if (bytes <= maxBytes) return { source: { inline } };
  throw new Error(
    `the step and its contexts have ${bytes} bytes, but the limit is ${maxBytes}. Move the script into a file, or use a smaller event.`,
  );
}

/** Reads the request from a script that {@link launch} created. */
export function requestIn(script: string): StepRequest {
  return JSON.parse(script.slice(script.lastIndexOf("\n# ") + 3));
}

/** Returns the request of a Run's script, or undefined if the script does not start the step runner. */
export const findRequest = (script: string | undefined): StepRequest | undefined =>
  script?.includes('"$program" github-step "$0"\n# {') ? tryOrUndefined(() => requestIn(script)) : undefined;

/** Makes the runner print shell commands that enter the environment of a step, instead of running the step. */
export const environmentFlag = "--environment";

/** A session has no script, so the request arrives in numbered variables with this prefix. */
export const requestVariablePrefix = "KRT_STEP_REQUEST_";

const enterScript = `#!/bin/sh
${findProgram}
eval "$(${runner} ${environmentFlag})"
exec "$@"
`;

export interface EnterRequest {
  readonly request: StepRequest;
  /** Replaces the step's working directory. It is relative to `GITHUB_WORKSPACE`. */
  readonly directory?: string | undefined;
}

/** Returns a script that runs its arguments in the environment of a step, and the variables that the script needs. */
export function enterStep(request: EnterRequest): { script: string; env: { name: string; value: string }[] } {
  // A character has at most four bytes, and a variable at most 120 KiB.
  const parts = JSON.stringify(request).match(/.{1,30000}/gsu) ?? [];
  return { script: enterScript, env: parts.map((value, index) => ({ name: requestVariablePrefix + index, value })) };
}
