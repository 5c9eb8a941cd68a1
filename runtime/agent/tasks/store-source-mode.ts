import { posix } from "node:path";
import { gitSourceArtifact } from "#api/sources/git.ts";
import { isFilesError } from "#files/port.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { isDirectory } from "#runtime/artifacts/stage.ts";
import { checkoutWarnings } from "#runtime/source/checkout-warnings.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import { sourceDirectory } from "../attempts/prepare.ts";
import type { CreateRunMode } from "../attempts/run-mode.ts";

/** Turns a checkout into the results of its Run. It starts no program, so nothing from the repository is executed. */
export const storeSourceMode: CreateRunMode = (context, attempt) => {
  let commit = "";
  return {
    isResumable: false,
    isService: false,
    async start(prepared) {
      commit = prepared.commit ?? "";
      return { type: "STARTED" };
    },
    follow: (control) => control.runEffect(() => writeResults(context, attempt, commit)),
  };
};

async function writeResults({ deps }: AttemptEffectDeps, attempt: Attempt, commit: string): Promise<AttemptEvent> {
  const { files, artifactLimits } = deps;
  const { run, layout } = attempt;
  const { repoURL, commitSHA = "HEAD" } = run.spec.source ?? {};
  const { directory = "" } = run.spec.mode?.task?.storeSource ?? {};
  const checkout = sourceDirectory(run.spec, layout);
  const selected = posix.join(checkout, directory);
  const log = attempt.log.open(attempt.id);
  try {
    await log.system(`fetched ${commitSHA} of ${repoURL} at commit ${commit}`);
    await files.remove(`${checkout}/.git`);
    if (!(await isDirectory(files, selected))) {
      const message = `commit ${commit} has no directory "${directory}"; specify a directory that is not a symbolic link`;
      return { type: "FAILED", reason: "SourceFailed", message };
    }

    for (const warning of await checkoutWarnings(files, selected, artifactLimits.tree))
      await log.system(`warning: ${warning}`);
    await files.rename(selected, `${layout.artifacts}/${gitSourceArtifact}`);
    await files.writeFile(layout.outputs, Buffer.from(`commit=${commit}\n`));
    return { type: "EXIT", exitCode: 0 };
  } catch (error) {
    if (!(error instanceof ArtifactInvalidError || isFilesError(error))) throw error;
    return { type: "FAILED", reason: "SourceFailed", message: error.message };
  } finally {
    await attempt.log.end(run, layout);
  }
}
