import { isKind } from "#api/crd/kinds.ts";
import { formatFieldError } from "#api/kubernetes/field-error.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import type { AdmissionRequest, AdmissionRule, MutationRule, UserInfo, Violation } from "#apiserver/index.ts";
import type { Client } from "#kube/resource.ts";
import type { Clock } from "#system/ports.ts";
import type { Review, WebhookAddOn } from "#webhook/check.ts";
import { isPlainJobWorkspace } from "#webhook/job-workspace.ts";
import { liveLookups } from "#webhook/lookups.ts";
import { recordIdentity } from "#webhook/mutate.ts";
import { completeReuse, isNewReuse } from "#webhook/reuse.ts";
import { review } from "#webhook/review.ts";
import { type Verdict, type Warning, warningText } from "#webhook/verdict.ts";
import { controllerUser, systemUser, tokenUser } from "./identities.ts";

/**
 * Runs the kruntimes admission rules in process. This is the code that the webhook serves on Kubernetes, and it makes
 * the same API requests. The embedded API server has no RBAC and allows every access review, so only the controller's
 * ownership proof can fail here.
 *
 * @param identify returns the user who made a request
 */
export function localAdmission(
  client: () => Client,
  clock: Clock,
  addOns: readonly WebhookAddOn[],
  identify: (user: UserInfo | undefined) => UserInfo = (user) => user ?? systemUser,
): AdmissionRule {
  const deps = { lookups: liveLookups(client, clock), controller: controllerUser.username, addOns };
  return (request) => {
    const { operation, kind, subresource, namespace, object, oldObject, userInfo } = request;
    // Avoid a promise when there is nothing to check, because most writes are status updates.
    if (operation === "DELETE" || subresource !== undefined || object === undefined || !isKind(kind)) return;

    const requester = identify(userInfo);
    const reviewRequest = { operation, kind, namespace, object: object as KubeObject, requester };
    if (isPlainJobWorkspace(reviewRequest, deps.controller)) return;

    return decide(request, { ...reviewRequest, ...(oldObject && { oldObject }) });
  };

  async function decide({ warn }: AdmissionRequest, reviewRequest: Review): Promise<readonly Violation[]> {
    const verdict = await review(reviewRequest, deps);
    if (verdict.kind !== "admitted") return violationsOf(verdict);

    for (const warning of verdict.warnings) warn(warningText(warning));
    return [];
  }
}

/** Returns the warnings that admission gives to a user who creates an object, and stores nothing. */
export async function admissionWarnings(
  kind: string,
  object: KubeObject,
  client: Client,
  clock: Clock,
  addOns: readonly WebhookAddOn[],
): Promise<readonly Warning[]> {
  if (!isKind(kind)) return [];

  const { namespace = "default" } = object.metadata;
  const request: Review = { operation: "CREATE", kind, namespace, object, requester: systemUser };
  const controller = controllerUser.username;
  const verdict = await review(request, { lookups: liveLookups(() => client, clock), controller, addOns });
  return [...recordIdentity(request, controller).warnings, ...(verdict.kind === "admitted" ? verdict.warnings : [])];
}

/** Applies the changes of the mutating webhooks. */
export function localMutation(client: () => Client, clock: Clock): MutationRule {
  const deps = { lookups: liveLookups(client, clock), controller: controllerUser.username };
  return (request) => {
    const { operation, kind, namespace, object, userInfo = tokenUser } = request;
    const patch = recordUser(request);
    if (operation !== "CREATE" || kind !== "WorkflowRun") return patch;

    const create: Review = { operation, kind, namespace, object: object as KubeObject, requester: userInfo };
    return isNewReuse(create) ? completeReuse(create, deps).then((inherited) => [...patch, ...inherited]) : patch;
  };
}

/**
 * Records who acts on a workflow. `krt local run` and the gateway act for the token's user without sending the token.
 */
function recordUser({ kind, namespace, object, oldObject, userInfo = tokenUser, warn }: AdmissionRequest) {
  const isExec = kind === "Run" && (object as Partial<KubeObject>).metadata?.labels?.[labels.exec] !== undefined;
  if (kind !== "WorkflowRun" && kind !== "WorkflowAction" && !isExec) return [];

  const create: Review = { operation: "CREATE", kind, namespace, object: object as KubeObject, requester: userInfo };
  const request: Review = oldObject ? { ...create, operation: "UPDATE", oldObject } : create;
  const { patch, warnings } = recordIdentity(request, controllerUser.username);
  for (const text of warnings) warn(text);
  return patch;
}

function violationsOf(verdict: Exclude<Verdict, { kind: "admitted" }>): readonly Violation[] {
  switch (verdict.kind) {
    case "forbidden":
      return [{ code: 403, message: verdict.message }];
    case "undecided":
      return [{ code: 503, message: verdict.message }];
    case "invalid":
      return verdict.errors.map((error) => ({
        field: error.path,
        message: formatFieldError(error).slice(error.path.length + 2),
      }));
  }
}
