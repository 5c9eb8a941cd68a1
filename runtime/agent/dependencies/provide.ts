/** Gives a task or a session with `spec.install` the packages of its project. */
import { initialInputOf } from "#api/artifacts/initial-input.ts";
import type { Run } from "#api/kinds/run.ts";
import { isInstalling } from "#api/runs/spec.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";
import { programEnvironment } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import { errorMessage } from "#util/error-message.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import { writeStatus } from "../attempts/attempt-status.ts";
import { lossEvent } from "../attempts/execute.ts";
import { withExemption, withPackages } from "./context.ts";
import { InstallFailedError, installFailureReason } from "./errors.ts";
import { provideFor } from "./languages.ts";
import { artifactSource } from "./source.ts";

/** The Run is no longer assigned to this Pod. */
class FencedError extends Error {
  override readonly name = "FencedError";
}

/** Returns the request of the program with access to the packages, or the event that ends the attempt. */
export async function providePackages(
  context: AttemptEffectDeps,
  attempt: Attempt,
  base: ExecuteRequest,
  signal: AbortSignal,
): Promise<ExecuteRequest | AttemptEvent> {
  const { run, layout } = attempt;
  const { install, workspace } = run.spec;
  if (install === undefined) {
    // A built-in step needs no packages, but its job's workspace can have them.
    return withExemption(base, layout.workspace && context.pools.environments.bytesIn(layout.workspace.reserved));
  }

  const { references, self } = context.deps;
  let log: RunLog | undefined;
  async function note(line: string): Promise<void> {
    log ??= await attempt.log.openFor(run, attempt.id);
    await log.system(attempt.log.mask(line));
  }

  try {
    const artifact = initialInputOf(run.spec)?.ref;
    if (artifact === undefined) throw new InstallFailedError("spec.install requires an initial artifact input");

    attempt.packageFiles = new Set();
    const provided = await provideFor({
      ...context,
      attempt,
      install,
      isFunction: false,
      variables: await programEnvironment(install, new Lookup(references, self.runtime, workspace?.name)),
      source: artifactSource(context, attempt, artifact, signal),
      directory: layout.workingDirectory,
      base,
      note,
      announce: () => report(context, attempt, "INSTALL"),
      signal,
    });
    // The previous agent can also have stopped before it reported the end of the installation.
    if (isInstalling(attempt.run.status)) await report(context, attempt, "INSTALLED");

    attempt.missingCommandAdvice = provided?.missingCommandAdvice;
    return provided === undefined ? base : withPackages(base, provided);
  } catch (error) {
    attempt.packageFiles = undefined;
    if (error instanceof FencedError) return { type: "FENCED" };

    const reason = signal.aborted ? undefined : installFailureReason(error);
    const message = errorMessage(error);
    // The following lines of the message repeat the installer's output.
    if (reason !== undefined) await note(`Error: ${message.split("\n", 1)[0]}`);
    if (!context.shutdownSignal.aborted) await attempt.log.end(run, layout);

    if (reason === undefined) throw error;
    if (reason === "AttemptLost") return lossEvent(context.deps, run, message, signal);
    return { type: "FAILED", reason, message };
  }
}

async function report(context: AttemptEffectDeps, attempt: Attempt, type: "INSTALL" | "INSTALLED"): Promise<void> {
  const { assignmentEpoch, phase } = attempt.run.status ?? {};
  // A restarted agent provides the packages of an open session again, and an open session has no such status.
  if (phase === "Ready" || phase === "Finalizing") return;

  const isDone = ({ status }: Run) =>
    status?.phase === "Running" &&
    status.assignmentEpoch === assignmentEpoch &&
    isInstalling(status) === (type === "INSTALL");
  if (type === "INSTALL" && isDone(attempt.run)) return;

  const written = await writeStatus(context, attempt, (now) => ({ type, now }), isDone);
  if (written.kind !== "written") throw new FencedError("the Run is no longer assigned to this Pod");

  attempt.noteWrite(written.run);
}
