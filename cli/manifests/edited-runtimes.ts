/** A dry run compares a workflow's Secrets and ConfigMaps with the stored Runtimes, which the files may have edited. */

import { runtimes } from "#api/resources.ts";
import { listedIn } from "#api/runs/references.ts";
import type { StatusError } from "#kube/transport.ts";
import { CliError } from "../errors.ts";
import { type Manifest, nameOf } from "./manifest.ts";
import { member } from "./members.ts";

/** Matches the message of `unlistedErrors`. */
const unlisted = /Runtime (\S+) does not list (Secret|ConfigMap) ([\w.-]*\w)/;

/** Returns the Runtimes of the files that list the missing names, or nothing if the error also has another cause. */
function runtimesThatResolve(
  error: StatusError,
  definitions: readonly Manifest[],
  namespace: string | undefined,
): Manifest[] {
  const candidates = definitions.filter(
    ({ resource, object }) => resource.kind === runtimes.kind && object.metadata.namespace === namespace,
  );
  const found = new Set<Manifest>();
  for (const { message = "" } of error.status.details?.causes ?? []) {
    const [, runtimeName = "", kind, name] = unlisted.exec(message) ?? [];
    const runtime = candidates.find(({ object }) => object.metadata.name === runtimeName);
    if (runtime === undefined) return [];

    const listed = member(runtime.object, "spec", listedIn[kind as keyof typeof listedIn]);
    if (!Array.isArray(listed) || !listed.includes(name)) return [];

    found.add(runtime);
  }

  return [...found];
}

/** @throws CliError if the cluster has rejected a run only because its Runtime differs from the files */
export function rejectEditedRuntime(
  error: StatusError,
  definitions: readonly Manifest[],
  namespace: string | undefined,
): void {
  const [runtime] = runtimesThatResolve(error, definitions, namespace);
  if (runtime === undefined) return;

  throw new CliError(
    `the run needs a Secret or ConfigMap that your files add to ${nameOf(runtime)}, but a run does not update Runtimes`,
    { advice: "Update the Runtime first, for example with `kubectl apply`." },
  );
}
