import type { RunLayout } from "#files/layout.ts";
import { FilesError } from "#files/port.ts";
import { hasNoResults, readOutputsFile } from "#files/runs.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import type { AttemptOutcome } from "#machines/attempt/outcome.ts";
import { outputReadBytes, parseOutputs } from "#runtime/outputs/parse.ts";
import { maskOutputs, revealing } from "#runtime/outputs/revealing.ts";
import { leavesResults } from "../artifacts/failed-attempt.ts";
import type { AgentDeps } from "../deps.ts";
import type { Attempt } from "./attempt.ts";

/**
 * Reads the program's outputs and counts the artifacts to store. Neither the outputs nor an error that quotes them may
 * reveal a Secret in the status.
 */
export async function collect(deps: AgentDeps, attempt: Attempt): Promise<AttemptEvent> {
  const event = await readResults(deps, attempt);
  const message = attempt.sharing?.failure;
  if (message === undefined || event.type !== "COLLECTED") return event;
  // Cleanup steps may need the outputs.
  return { type: "FAILED", reason: "OutputsInvalid", message, outputs: event.outputs };
}

/** Like {@link collect}, for an attempt that did not succeed. */
export async function salvage(deps: AgentDeps, attempt: Attempt, outcome: AttemptOutcome): Promise<AttemptEvent> {
  const event = await collect(deps, attempt);
  return event.type === "COLLECTED" && !leavesResults(attempt, outcome) ? { ...event, artifacts: 0 } : event;
}

async function readResults(deps: AgentDeps, { run, layout, log, sharing }: Attempt): Promise<AttemptEvent> {
  const { allSecrets, mask } = log;
  if (hasNoResults(deps.files, layout)) return { type: "COLLECTED", outputs: {}, artifacts: 0 };

  try {
    const parsed = parseOutputs(await readOutputsFile(deps.files, layout, outputReadBytes), mask, sharing?.values);
    const written = parsed.outputs ?? {};
    const outputs = run.spec.mode?.task?.shared?.maskOutputs ? maskOutputs(written, allSecrets) : written;
    const leak = revealedBy(outputs, allSecrets);
    if (!parsed.ok) {
      const kept = parsed.outputs !== undefined && leak === undefined && { outputs: { ...outputs } };
      return { type: "FAILED", reason: parsed.reason, message: parsed.message, ...kept };
    }

    if (leak !== undefined) return { type: "FAILED", reason: "OutputsInvalid", message: leak };

    const artifacts = await countArtifacts(deps, layout);
    return { type: "COLLECTED", outputs: { ...outputs }, artifacts };
  } catch (error) {
    if (!(error instanceof FilesError)) throw error;
    return { type: "FAILED", reason: "OutputsInvalid", message: `the outputs file cannot be read: ${error.message}` };
  }
}

/** Describes the problem if an output contains a secret. Returns undefined otherwise. */
function revealedBy(outputs: Readonly<Record<string, string>>, secrets: readonly string[]): string | undefined {
  const holds = revealing(secrets);
  const [name, text] = Object.entries(outputs).find((output) => output.some(holds)) ?? [];
  if (name === undefined || text === undefined) return undefined;

  const which = holds(name) ? "the name of an output" : `output "${name}"`;
  return `${which} contains the value of a Secret or of ::add-mask::, and outputs are visible to anyone who can read the Run; write the value to a file instead`;
}

/** Counts the artifacts. The upload, not this function, rejects too many artifacts or a replaced directory. */
async function countArtifacts(deps: AgentDeps, layout: RunLayout): Promise<number> {
  try {
    return (await deps.files.list(layout.artifacts, deps.artifactLimits.artifacts)).length;
  } catch (error) {
    if (error instanceof FilesError && error.code === "Missing") return 0;
    if (error instanceof FilesError) return 1;
    throw error;
  }
}
