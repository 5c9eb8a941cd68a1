import { comparisonOutputs, configMapKeysVariable, installationsVariable } from "#api/artifacts/comparison.ts";
import type { Run } from "#api/kinds/run.ts";
import { configMapHash, installationHash, listingOf } from "#api/runs/reads.ts";
import { isFilesError } from "#files/port.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { compareTrees } from "#runtime/artifacts/changed-paths.ts";
import { programEnvironment } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import { MissingReferenceError } from "#runtime/references/port.ts";
import { ArtifactInvalidError, ArtifactMissingError, StoreUnavailableError } from "#stores/port.ts";
import { withStore } from "../artifacts/transfer.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import type { CreateRunMode } from "../attempts/run-mode.ts";

const maxLoggedPaths = 1000;

/**
 * Lists the files in which a Run's two artifact inputs differ, hashes the ConfigMap values that the Run names, and
 * looks for its installations in the store. It unpacks nothing, and starts no program.
 */
export const compareInputsMode: CreateRunMode = (context, attempt) => ({
  isResumable: false,
  isService: false,
  stage: async () => ({ type: "STAGED" }),
  start: async () => ({ type: "STARTED" }),
  follow: (control) => control.runEffect((signal) => compare(context, attempt, signal)),
});

async function compare(context: AttemptEffectDeps, attempt: Attempt, signal: AbortSignal): Promise<AttemptEvent> {
  const { files, artifactLimits } = context.deps;
  const { run, layout } = attempt;
  const refs = (run.spec.artifactInputs ?? []).map(({ ref }) => ref);
  const log = attempt.log.open(attempt.id);
  try {
    const { paths, ...edits } =
      refs.length === 0
        ? { paths: [], listing: listingOf([]), edits: [] }
        : await withStore(context, run, signal, (store) => {
            if (store === undefined) throw new ArtifactInvalidError("the Runtime has no artifactStore");
            return compareTrees(store, refs, { limits: artifactLimits.tree, signal });
          });

    for (const path of paths.slice(0, maxLoggedPaths)) await log.system(`changed: ${JSON.stringify(path)}`);
    await log.system(paths.length === 1 ? "1 file has changed" : `${paths.length} files have changed`);

    const installations = await findInstallations(context, attempt, signal);
    const outputs = comparisonOutputs(paths, edits, await hashConfigMaps(context, attempt), installations);
    const lines = Object.entries(outputs).map(([name, value]) => `${name}=${value}\n`);
    await files.writeFile(layout.outputs, Buffer.from(lines.join("")));
    return { type: "EXIT", exitCode: 0 };
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof StoreUnavailableError)
      return { type: "FAILED", reason: "ArtifactStoreUnavailable", message: error.message };
    if (error instanceof ArtifactInvalidError || error instanceof ArtifactMissingError || isFilesError(error))
      return { type: "FAILED", reason: "ArtifactInputFailed", message: error.message };
    throw error;
  } finally {
    await attempt.log.end(run, layout);
  }
}

const wordsOf = ({ spec }: Run, variable: string): string[] =>
  spec.env?.find(({ name }) => name === variable)?.value?.split(" ") ?? [];

async function findInstallations(
  { pools }: AttemptEffectDeps,
  { run }: Attempt,
  signal: AbortSignal,
): Promise<string[]> {
  const wanted = wordsOf(run, installationsVariable);
  const entries = wanted.length > 0 ? await pools.storedInstallations?.entries(signal) : undefined;
  return entries?.map(installationHash).filter((hash) => wanted.includes(hash)) ?? [];
}

/** Omits the values that the Runtime does not list, so that the other values can still be compared. */
async function hashConfigMaps({ deps }: AttemptEffectDeps, { run }: Attempt): Promise<Record<string, string>> {
  const lookup = new Lookup(deps.references, deps.self.runtime);
  const hashes = new Map<string, string>();
  for (const word of wordsOf(run, configMapKeysVariable)) {
    const [, name, key] = /^([a-z0-9][a-z0-9.-]*)\/([\w.-]+)$/.exec(word) ?? [];
    if (name === undefined || key === undefined) continue;

    try {
      const variable = { name: "value", valueFrom: { configMapKeyRef: { name, key, optional: true } } };
      hashes.set(word, configMapHash((await programEnvironment({ env: [variable] }, lookup)).env.value));
    } catch (error) {
      if (!(error instanceof MissingReferenceError)) throw error;
    }
  }

  return Object.fromEntries(hashes);
}
