import { maxReviewedEntries, type ReferenceReview } from "#api/archive-references.ts";
import type { Archive } from "#archive/port.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { isObject } from "#util/json.ts";

/** Answers the request of an agent's sweep. */
export async function reviewReferences(
  archive: Pick<Archive, "referencedEntries">,
  namespace: string,
  body: unknown,
): Promise<Pick<ReferenceReview, "status">> {
  const entries: unknown = isObject(body) && isObject(body.spec) ? body.spec.entries : undefined;
  if (
    !Array.isArray(entries) ||
    entries.length > maxReviewedEntries ||
    !entries.every((each) => typeof each === "string")
  ) {
    throw new StatusError(
      failure(400, "BadRequest", `spec.entries must be a list of at most ${maxReviewedEntries} strings`),
    );
  }
  const referenced = new Set(await archive.referencedEntries(namespace, entries));
  return { status: { unreferenced: entries.filter((entry) => !referenced.has(entry)) } };
}
