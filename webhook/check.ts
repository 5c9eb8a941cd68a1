import type { Kind } from "#api/crd/kinds.ts";
import type { KubeObject } from "#api/meta.ts";
import { asError } from "#kube/outcome.ts";
import type { Requester } from "#kube/requester.ts";
import type { Lookups } from "./lookups.ts";
import { admitted, type Verdict, verdictOf } from "./verdict.ts";

/** A request to write a kruntimes object that has passed schema validation. */
export interface Review<T extends KubeObject = KubeObject> {
  readonly operation: "CREATE" | "UPDATE";
  readonly kind: Kind;
  readonly namespace: string;
  readonly object: T;
  /** Present for UPDATE. */
  readonly oldObject?: T;
  /** Absent if the request does not identify the user. */
  readonly requester?: Requester;
}

/** The dependencies of a decision. */
export interface ReviewDeps {
  readonly lookups: Lookups;
  /** User name of the controller, whose child Runs use the workspaces of their jobs without a review. */
  readonly controller: string;
}

/** What an add-on contributes to admission. */
export interface WebhookAddOn {
  /** These checks run together with the core's checks of the same kind. */
  readonly checks: Partial<Record<Kind, Check<never>>>;
  /** Rejects a Run that claims an owner, unless the controller has sent it. This check runs before all others. */
  checkRunOwner?(request: Review, controller: string): Verdict;
}

/** An admission rule that needs the requester, other objects or the workflow compiler. */
export type Check<T extends KubeObject> = (request: Review<T>, deps: ReviewDeps) => Promise<Verdict>;

/** Runs checks only on a new object. */
export function onCreate<T extends KubeObject>(...checks: readonly Check<T>[]): Check<T> {
  const check = allOf(...checks);
  return async (request, deps) => (request.operation === "UPDATE" ? admitted : check(request, deps));
}

/** Runs checks concurrently. A denial hides the other errors, which could reveal objects to the requester. */
export function allOf<T extends KubeObject>(...checks: readonly Check<T>[]): Check<T> {
  return async (request, deps) => {
    const verdicts = await Promise.all(checks.map((check) => check(request, deps)));
    const errors = verdicts.flatMap((verdict) => (verdict.kind === "invalid" ? verdict.errors : []));
    const warnings = verdicts.flatMap((verdict) => (verdict.kind === "admitted" ? verdict.warnings : []));
    return verdicts.find(({ kind }) => kind !== "admitted" && kind !== "invalid") ?? verdictOf(errors, warnings);
  };
}

/** Checks that the requester may create the objects that the controller will create for `subject`. */
export async function checkCreatePermission(
  subject: string,
  resource: "runs" | "workflowruns",
  { namespace, requester }: Review,
  lookups: Lookups,
): Promise<Verdict> {
  const needs = `${subject} requires permission to create ${resource} in namespace ${namespace}`;
  try {
    if (requester !== undefined && (await lookups.mayStart(requester, namespace, resource)).allowed) return admitted;
    return { kind: "forbidden", message: `${needs}; ask your administrator for that permission` };
  } catch (error) {
    const message = `${needs}, but the permission could not be checked: ${asError(error).message}`;
    return { kind: "undecided", message };
  }
}

/**
 * Requires permission to create WorkflowRuns if the request would change the code that a run executes.
 *
 * @param findSubject returns what needs the permission, if anything. It is called only for users who may lack the
 * permission.
 */
export async function checkRunPermissionIf(
  request: Review,
  lookups: Lookups,
  findSubject: () => Promise<string | undefined>,
): Promise<Verdict> {
  const verdict = await checkCreatePermission("", "workflowruns", request, lookups);
  if (!("message" in verdict)) return verdict;

  try {
    const subject = await findSubject();
    return subject === undefined ? admitted : { ...verdict, message: `${subject}${verdict.message}` };
  } catch (error) {
    const message = `could not check whether the request requires permission to create workflowruns: ${asError(error).message}`;
    return { kind: "undecided", message };
  }
}
