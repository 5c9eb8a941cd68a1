/**
 * Gives a Run with `spec.install` the packages of its project. The first Run that needs them on a Pod installs them.
 */
import { initialInputOf } from "#api/artifacts/initial-input.ts";
import type { Run } from "#api/kinds/run.ts";
import { isInstalling } from "#api/runs/spec.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import { isFilesError } from "#files/port.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { AttemptEndedError, BootIdChangedError, type ExecuteRequest } from "#runtime/executor-client.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import { MissingReferenceError } from "#runtime/references/port.ts";
import { ArtifactInvalidError, ArtifactMissingError, StoreUnavailableError } from "#stores/port.ts";
import { errorMessage } from "#util/error-message.ts";
import type { Attempt, AttemptContext } from "../attempts/attempt.ts";
import { writeStatus } from "../attempts/attempt-status.ts";
import { lossEvent } from "../attempts/execute.ts";
import { InstallFailedError } from "../dependencies/files.ts";
import { InstallInterruptedError } from "./commands.ts";
import type { PackageContext } from "./context.ts";
import { ensureEnvironment, withEnvironment } from "./environment.ts";
import { installShared } from "./install.ts";
import { installationKey, summaryOf } from "./key.ts";

/** Returns the request of the program with access to the packages, or the event that ends the attempt. */
export async function providePackages(
  context: AttemptContext,
  attempt: Attempt,
  base: ExecuteRequest,
  signal: AbortSignal,
): Promise<ExecuteRequest | AttemptEvent> {
  const { run, layout } = attempt;
  const { install, workspace } = run.spec;
  if (install === undefined) return base;
  const { references, self } = context.deps;
  let log: RunLog | undefined;
  async function note(line: string): Promise<void> {
    log ??= await attempt.log.openFor(run, attempt.id);
    await log.system(attempt.log.mask(line));
  }
  try {
    const artifact = initialInputOf(run.spec)?.ref;
    if (artifact === undefined) throw new InstallFailedError("spec.install requires an initial artifact input");
    const lookup = new Lookup(references, self.runtime, workspace?.name);
    return await provide({ ...context, attempt, install, artifact, base, lookup, note, signal });
  } catch (error) {
    const reason = signal.aborted ? undefined : reasonOf(error);
    const message = errorMessage(error);
    // The following lines of the message repeat the installer's output.
    if (reason !== undefined) await note(`Error: ${message.split("\n", 1)[0]}`);
    if (!context.shutdownSignal.aborted) await attempt.log.end(run, layout);
    if (reason === undefined) throw error;
    if (reason === "AttemptLost") return lossEvent(context.deps, run, message, signal);
    return { type: "FAILED", reason, message };
  }
}

async function provide(context: PackageContext): Promise<ExecuteRequest | AttemptEvent> {
  const { deps, pools, attempt, base, note, signal } = context;
  const { fingerprint, warning } = await summaryOf(context);
  const key = await installationKey(context, fingerprint);
  const user = { runUid: attempt.id.runUid, workspace: attempt.run.spec.workspace?.name };
  if (!(await pools.installations.hold(key, user, signal))) {
    if (!(await report(context, "INSTALL"))) return { type: "FENCED" };
    await installShared(context, key);
    if (!(await report(context, "INSTALLED"))) return { type: "FENCED" };
  } else if (isInstalling(attempt.run.status) && !(await report(context, "INSTALLED"))) {
    // The previous agent stopped before it could report the end of the installation.
    return { type: "FENCED" };
  }
  const installation = pools.installations.directoryOf(key);
  const versions = await ensureEnvironment(deps.files, attempt.layout, installation);
  if (versions !== undefined) {
    await note(`Python packages: ${versions.join(", ") || "none"}`);
    if (warning !== undefined) await note(warning);
  }
  return withEnvironment(base, attempt.layout, installation);
}

/** @returns false if the Run is no longer assigned to this Pod */
async function report(context: PackageContext, type: "INSTALL" | "INSTALLED"): Promise<boolean> {
  const { attempt } = context;
  const { assignmentEpoch } = attempt.run.status ?? {};
  const isDone = ({ status }: Run) =>
    status?.phase === "Running" &&
    status.assignmentEpoch === assignmentEpoch &&
    isInstalling(status) === (type === "INSTALL");
  if (type === "INSTALL" && isDone(attempt.run)) return true;
  const written = await writeStatus(context, attempt, (now) => ({ type, now }), isDone);
  if (written.kind === "written") attempt.noteWrite(written.run);
  return written.kind === "written";
}

function reasonOf(error: unknown): RunFailureReason | undefined {
  if (error instanceof InstallInterruptedError) return error.reason;
  if (error instanceof MissingReferenceError) return "SecretNotAvailable";
  if (error instanceof StoreUnavailableError) return "ArtifactStoreUnavailable";
  if (error instanceof BootIdChangedError || error instanceof AttemptEndedError) return "AttemptLost";
  const isOfArtifact = error instanceof ArtifactInvalidError || error instanceof ArtifactMissingError;
  return error instanceof InstallFailedError || isFilesError(error) || isOfArtifact ? "InstallFailed" : undefined;
}
