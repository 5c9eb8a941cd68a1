import { labels } from "#api/labels.ts";
import type { HttpResponse } from "#process/http-server.ts";
import { propertiesOf } from "#util/json.ts";
import { MalformedReviewError, patchResponse, readReview } from "./admission-review.ts";
import type { Review, ReviewDeps } from "./check.ts";
import type { ReviewRequest } from "./handler.ts";
import { isolateForTmp } from "./own-tmp.ts";
import { recordRequester } from "./requester.ts";
import { completeReuse } from "./reuse.ts";
import { type Mutation, recordSubmitter } from "./submitter.ts";

type MutatingHandler = (request: ReviewRequest) => Promise<HttpResponse>;

/**
 * Returns the handlers of the mutating webhooks, which never reject an object. `/trim` also records the submitter and
 * isolates a task that names /tmp, so that creating a Run needs only one call.
 */
export function mutatingHandlers(deps: ReviewDeps): Record<"submitter" | "trim" | "reuse", MutatingHandler> {
  const { controller } = deps;
  return {
    reuse: handlerOf(async (review) => ({ patch: await completeReuse(review, deps), warnings: [] })),
    submitter: handlerOf((review) => recordIdentity(review, controller)),
    trim: handlerOf(async (review) => {
      const { patch, warnings } = recordIdentity(review, controller);
      return { patch: [...trimManagedFields(review), ...patch, ...(await isolateForTmp(review, deps))], warnings };
    }),
  };
}

/** Returns the changes that record who made a request, and whether it creates a trial. */
export function recordIdentity(review: Review, controller: string): Mutation {
  if (review.kind === "WorkflowAction") return recordRequester(review);

  const { patch, warnings } = recordSubmitter(review, controller);
  return { patch: [...patch, ...labelTrial(review)], warnings };
}

/** Tables and selectors cannot read `spec.trial`. */
function labelTrial({ kind, operation, object }: Review): readonly object[] {
  // This runs before schema validation.
  const { metadata, spec } = propertiesOf(object);
  if (kind !== "WorkflowRun" || operation !== "CREATE" || !metadata || !propertiesOf(spec).trial) return [];

  const given = propertiesOf(propertiesOf(metadata).labels);
  return [{ op: "add", path: "/metadata/labels", value: { ...given, [labels.trial]: "true" } }];
}

function handlerOf(mutate: (review: Review) => Mutation | Promise<Mutation>): MutatingHandler {
  return async ({ body }) => {
    try {
      const parsed = readReview(body);
      const { patch, warnings } = parsed.review ? await mutate(parsed.review) : { patch: [], warnings: [] };
      return { status: 200, type: "application/json", body: patchResponse(parsed, patch, warnings) };
    } catch (error) {
      if (error instanceof MalformedReviewError) return { status: 400, body: `${error.message}\n` };
      throw error;
    }
  };
}

/**
 * Removes `metadata.managedFields` from new Runs, WorkflowRuns and workspaces. An API server does not track fields for
 * an object without managedFields until it is applied (SkipNonAppliedManager in k8s.io/apimachinery). They are about
 * half of such an object, and at least a quarter of the cost of its status writes.
 */
function trimManagedFields(review: Review): readonly object[] {
  return isUnapplied(review) ? [{ op: "remove", path: "/metadata/managedFields" }] : [];
}

/** Server-side apply needs managedFields, so that the next apply can remove fields that the file no longer has. */
function isUnapplied(review: Review): boolean {
  if (review.operation !== "CREATE" || !["Run", "WorkflowRun", "PersistentWorkspace"].includes(review.kind))
    return false;

  // This runs before schema validation.
  const { managedFields } = propertiesOf(review.object.metadata);
  return Array.isArray(managedFields) && managedFields.every((entry) => propertiesOf(entry).operation === "Update");
}
