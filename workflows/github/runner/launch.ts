/**
 * How a child Run starts the step runner. The controller imports this file, so it must not import the runner itself.
 */
import { podPaths } from "#api/runtimes/pod-layout.ts";
import type { StepRequest } from "../../step-runner/protocol.ts";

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
 * it sets two variables instead. The shell never reads past `exec`.
 */
const header = `#!/bin/sh
program=\${KRUNTIMES_PROGRAM:-${podPaths.executor}/kruntimes}
[ -f "$program" ] || { echo "::error::GitHub workflows require a Runtime with the built-in executor (server.type: Injected)"; exit 127; }
exec \${KRUNTIMES_NODE:+"$KRUNTIMES_NODE" ${stepNodeArguments.join(" ")}} "$program" github-step "$0"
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
