import type { Static } from "@sinclair/typebox";
import { previewRetry, previewSkip } from "#controllers/workflow-run/actions/preview-retry.ts";
import { readRetryTarget } from "#controllers/workflow-run/actions/read-retry-target.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { PreviewRequest } from "../schemas.ts";

/** Describes the effect of a Retry, or of a Skip if `skip` is set. @throws StatusError 409 if it would be rejected */
export async function previewAction(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  { retry = {}, skip }: Static<typeof PreviewRequest>,
  client: Client,
  now: number,
): Promise<string> {
  const target = await readRetryTarget(name, retry, { client, namespace });
  const result = skip ? previewSkip(target, skip, now) : previewRetry(target, retry, now);
  const { outcome, reason = "Conflict", message = "" } = result;
  if (outcome === "Failed") throw new StatusError(failure(409, reason, message));
  return message;
}
