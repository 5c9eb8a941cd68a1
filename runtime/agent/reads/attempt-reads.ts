/** Reports what the programs of an attempt have read. */

import { initialInputOf } from "#api/artifacts/initial-input.ts";
import type { Reads } from "#api/kinds/reads.ts";
import type { Run } from "#api/kinds/run.ts";
import { configMapHash, configMapKeyOf, installationHash, readsField, uniteConfigMaps } from "#api/runs/reads.ts";
import { programEnvironment } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import type { AgentDeps } from "../deps.ts";
import { workspaceOwner } from "./source-reads.ts";

interface ObservedAttempt {
  readonly run: Run;
  readonly configMaps: Reads["configMaps"];
  readonly packageFiles: ReadonlySet<string> | undefined;
  readonly installations: ReadonlySet<string>;
}

/** The Runs of a workspace share their files, and therefore their record. */
export const readsOwner = ({ metadata, spec }: Run): string =>
  spec.workspace === undefined ? metadata.uid : workspaceOwner(spec.workspace.name);

/**
 * Returns the hashes of the ConfigMap values in the variables of a task and of its installer.
 *
 * @param env the variables that the program gets
 */
export async function configMapsOf(
  { references, self }: AgentDeps,
  { spec }: Run,
  env: Readonly<Record<string, string>>,
): Promise<Reads["configMaps"]> {
  const [own = [], installer = []] = [spec.env, spec.install?.env].map((all) => all?.filter(configMapKeyOf));
  if (spec.mode?.task === undefined || own.length + installer.length === 0) return undefined;

  // The installation reports a missing value.
  const found = await programEnvironment({ env: installer }, new Lookup(references, self.runtime)).catch(() => {});
  const hashes = (variables: typeof own, values: typeof env) =>
    variables.map((variable) => ({ [configMapKeyOf(variable) ?? ""]: configMapHash(values[variable.name]) }));
  return found ? uniteConfigMaps([...hashes(own, env), ...hashes(installer, found.env)]) : undefined;
}

/** In a workspace, the files include those that earlier Runs and their background processes have opened. */
export async function readsOf({ sourceReads }: AgentDeps, attempt: ObservedAttempt): Promise<{ reads?: Reads }> {
  const { run, packageFiles, configMaps, installations } = attempt;
  const owner = readsOwner(run);
  // The installer and the project's build read other copies of the source, often for an earlier Run.
  if (run.spec.install !== undefined)
    await (packageFiles === undefined ? sourceReads?.abandon(owner) : sourceReads?.add(owner, packageFiles));

  // A restarted agent does not know from which installations a running program got its packages.
  const isUnknown = run.spec.install !== undefined && packageFiles === undefined && installations.size === 0;
  const hashes = isUnknown ? [installationHash(undefined)] : [...installations];
  return readsField(initialInputOf(run.spec) && sourceReads?.recordOf(owner), configMaps, hashes);
}
