import { persistentWorkspaces } from "#api/resources.ts";
import { isForbidden } from "#kube/transport.ts";
import { CliError } from "../errors.ts";
import type { ClusterContext } from "./context.ts";

/**
 * Returns the Runtime of a workspace, or undefined if the user may use the workspace but not read it.
 *
 * @param requested the value of `--runtime`, if the user has set it
 * @throws if the workspace is missing or belongs to another Runtime, because the Run could never start
 */
export async function runtimeOfWorkspace(
  name: string,
  requested: string | undefined,
  { client, namespace }: ClusterContext,
): Promise<string | undefined> {
  const workspace = await client
    .of(persistentWorkspaces)
    .get({ name, namespace })
    .catch((error: unknown) => (isForbidden(error) ? undefined : Promise.reject(error)));
  const runtime = workspace?.spec.runtime;
  if (runtime === undefined || requested === undefined || requested === runtime) return runtime;
  throw new CliError(`workspace "${name}" belongs to Runtime "${runtime}", but --runtime is "${requested}"`, {
    advice: "Remove --runtime, or choose a workspace of that Runtime.",
  });
}
