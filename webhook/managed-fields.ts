/**
 * Takes `metadata.managedFields` from new Runs. An API server keeps no such record for an object that has none, until somebody
 * applies to it (SkipNonAppliedManager of k8s.io/apimachinery). For a short Run the record is half of the object, and a quarter of
 * what the server spends on its status writes.
 */
import type { HttpAnswer, HttpRequest } from "#process/http-server.ts";
import { MalformedReviewError, patchingAnswer, type Question, readReview } from "./admission-review.ts";

const removal = [{ op: "remove", path: "/metadata/managedFields" }];

/** Handles `POST /trim`. It never rejects an object. */
export function trim({ body }: Pick<HttpRequest, "body">): HttpAnswer {
  try {
    const question = readReview(body);
    return {
      status: 200,
      type: "application/json",
      body: patchingAnswer(question, isUnapplied(question) ? removal : []),
    };
  } catch (error) {
    if (error instanceof MalformedReviewError) return { status: 400, body: `${error.message}\n` };
    throw error;
  }
}

/** Who creates by server-side apply needs the record: by it the next apply removes what the file no longer has. */
function isUnapplied({ review }: Question): boolean {
  if (review?.operation !== "CREATE" || review.kind !== "Run") return false;
  // This comes before the schema is checked.
  const { managedFields }: { readonly managedFields?: unknown } = Object(review.object.metadata);
  return Array.isArray(managedFields) && managedFields.every((entry) => Object(entry).operation === "Update");
}
