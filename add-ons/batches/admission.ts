/** The admission rules for Batches that need the requester or other objects. */
import { controllingBatch } from "#api/batches/children.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { batchAsRun, inBatch } from "#api/validation/batch.ts";
import { type Check, checkCreatePermission, type Review } from "#webhook/check.ts";
import { runtimeErrors } from "#webhook/run-runtime.ts";
import { admitted, type Verdict, verdictOf } from "#webhook/verdict.ts";

/**
 * The controller creates the chunks, so a new Batch is reviewed as if its author created the Runs. Its program is
 * immutable.
 */
export const checkBatch: Check<Batch> = async (request, { lookups }) => {
  const [permission, errors] = await Promise.all([
    checkCreatePermission("a Batch", "runs", request, lookups),
    runtimeErrors(batchAsRun(request.object), request.namespace, lookups),
  ]);
  return permission.kind === "admitted" ? verdictOf(errors.map(inBatch)) : permission;
};

/** The Runs of a Batch write its results, so only the controller may create such a Run. */
export function checkChunkOwner({ object, oldObject, requester }: Review, controller: string): Verdict {
  const owner = controllingBatch(object);
  const isNew = owner !== undefined && owner.uid !== (oldObject && controllingBatch(oldObject)?.uid);
  if (!isNew || requester?.username === controller) return admitted;

  const message = `only the kruntimes controller may make a Run a chunk of Batch ${owner.name}; remove the ownerReference`;
  return { kind: "forbidden", message };
}
