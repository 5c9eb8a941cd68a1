import { kinds } from "#api/crd/kinds.ts";
import { type FieldError, formatFieldError } from "#api/field-error.ts";
import { group } from "#api/labels.ts";
import type { ApiStatus, KubeObject } from "#api/meta.ts";
import { clip } from "#api/text.ts";
import { readRequester } from "#kube/requester.ts";
import { failure } from "#kube/transport.ts";
import { schemaError } from "./form.ts";
import { hasMoreValues } from "./json-values.ts";
import { isOwnKind, type Review } from "./review.ts";
import type { Verdict } from "./verdict.ts";

/** An API server passes on so many characters of one warning, and of all. */
const longestWarning = 256;
const longestWarnings = 4096;

/** An object of the largest size that etcd stores has fewer, with the one before. */
const maxValues = 500_000;

/** With more it is asked first whether the object has the form that an API server holds it to. */
const usualValues = 20_000;

/** Kinds of others can have long names. */
const longestTitle = 128;

/** When clients are to ask again whether they may do something, in seconds. */
const askAgainSeconds = 1;

/** The version of the contract between API server and webhook that is spoken here. */
const apiVersion = "admission.k8s.io/v1";

/** Operation and kind of a review, `other` for what the webhook is not asked about. */
export interface Subject {
  readonly operation: string;
  readonly kind: string;
}

export const otherSubject: Subject = { operation: "other", kind: "other" };

const operations = ["CREATE", "UPDATE", "DELETE", "CONNECT"];

/** A parsed admission request. `review` is absent if no kruntimes rule applies to the request. */
export interface Question {
  readonly uid: string;
  /** `CREATE Run`: for logs; at most a line of what the caller says. */
  readonly title: string;
  /** For metrics: never a word of the caller, of which there are without end. */
  readonly about: Subject;
  readonly review: Review | undefined;
}

interface AdmissionRequest {
  readonly uid: string;
  readonly kind?: { readonly group?: string; readonly kind?: string };
  readonly operation?: string;
  readonly subResource?: string;
  readonly namespace?: string;
  readonly object?: KubeObject | null;
  readonly oldObject?: KubeObject | null;
  readonly userInfo?: unknown;
}

/** The body is not a valid AdmissionReview. The API server treats the resulting response as a webhook failure. */
export class MalformedReviewError extends Error {
  override readonly name = "MalformedReviewError";
}

/**
 * Reads the body of a call.
 *
 * @throws MalformedReviewError also for a change without what was before: what may not change could not be judged
 */
export function readReview(body: string): Question {
  const request = requestIn(body);
  const { uid, kind, operation = "", subResource, namespace = "", object, oldObject } = request;
  const name = kind?.kind ?? "";
  const isKruntimesKind = kind?.group === group && isOwnKind(name);
  const about = {
    operation: operations.includes(operation) ? operation : otherSubject.operation,
    kind: isKruntimesKind ? name : otherSubject.kind,
  };
  const question = { uid, title: clip(`${operation} ${name}`, longestTitle), about };
  const isMainResource = isKruntimesKind && (subResource ?? "") === "";
  if (!isMainResource || (operation !== "CREATE" && operation !== "UPDATE")) return { ...question, review: undefined };
  if (!object) throw new MalformedReviewError(`the ${operation} of a ${name} has no object`);
  if (operation === "UPDATE" && !oldObject) throw new MalformedReviewError(`the UPDATE of a ${name} has no oldObject`);
  const requester = readRequester(request.userInfo);
  const review: Review = {
    operation,
    kind: name,
    namespace,
    object,
    ...(oldObject ? { oldObject } : {}),
    ...(requester === undefined ? {} : { requester }),
  };
  // Rules take the lengths of lists for granted, and have much to say about each item.
  const problem = hasMoreValues(body, usualValues) ? schemaError(review) : undefined;
  if (problem !== undefined) throw new MalformedReviewError(problem);
  return { ...question, review };
}

function requestIn(body: string): AdmissionRequest {
  if (hasMoreValues(body, maxValues)) throw new MalformedReviewError(`the body has more than ${maxValues} values`);
  let review: unknown;
  try {
    review = JSON.parse(body);
  } catch (cause) {
    throw new MalformedReviewError("the body is not valid JSON", { cause });
  }
  const { apiVersion: version, kind, request } = Object(review) as { [field: string]: unknown };
  if (kind !== "AdmissionReview" || version !== apiVersion) {
    throw new MalformedReviewError(
      `${shown(version)} ${shown(kind)} is not supported; expected ${apiVersion} AdmissionReview`,
    );
  }
  if (typeof request !== "object" || request === null || typeof Reflect.get(request, "uid") !== "string") {
    throw new MalformedReviewError("the AdmissionReview has no request with a uid");
  }
  const { operation, subResource, namespace, kind: asked } = request as { [field: string]: unknown };
  const { group: ofGroup, kind: ofKind } = Object(asked) as { [field: string]: unknown };
  for (const [name, value] of Object.entries({ operation, subResource, namespace, group: ofGroup, kind: ofKind })) {
    if (typeof (value ?? "") !== "string") throw new MalformedReviewError(`the ${name} of the request is not a string`);
  }
  return request as AdmissionRequest;
}

/** A foreign value for people. */
const shown = (value: unknown): string =>
  typeof value === "string" ? clip(value, longestWarning) : Array.isArray(value) ? "list" : typeof value;

/** Builds the admission response: allowed with optional warnings, or denied with a reason. */
export function answerTo({ uid, review }: Question, verdict: Verdict): string {
  const response =
    review === undefined || verdict.kind === "admitted"
      ? { uid, allowed: true, ...warningsOf(verdict) }
      : { uid, allowed: false, status: refusal(review, verdict) };
  return JSON.stringify({ apiVersion, kind: "AdmissionReview", response });
}

/** The answer that admits, with these operations of a JSON Patch. */
export function patchingAnswer({ uid }: Question, patch: readonly object[], warnings: readonly string[]): string {
  const change = patch.length > 0 && {
    patchType: "JSONPatch",
    patch: Buffer.from(JSON.stringify(patch)).toString("base64"),
  };
  const response = { uid, allowed: true, ...change, ...(warnings.length > 0 && { warnings }) };
  return JSON.stringify({ apiVersion, kind: "AdmissionReview", response });
}

function warningsOf(verdict: Verdict): { warnings?: readonly string[] } {
  if (verdict.kind !== "admitted" || verdict.warnings.length === 0) return {};
  return {
    warnings: verdict.warnings.slice(0, longestWarnings / longestWarning).map((text) => clip(text, longestWarning)),
  };
}

/** As the API server itself says it, so that clients show it as they are used to. */
function refusal(review: Review, verdict: Exclude<Verdict, { kind: "admitted" }>): ApiStatus {
  switch (verdict.kind) {
    case "invalid":
      return invalid(review, verdict.errors);
    case "forbidden": {
      const status = denied(review, 403, "Forbidden", `is forbidden: ${verdict.message}`);
      return { ...status, details: { ...status.details, ...(verdict.causes && { causes: verdict.causes }) } };
    }
    // The API server makes a Retry-After of the seconds: without one clients give up.
    case "undecided": {
      const status = denied(review, 503, "ServiceUnavailable", `cannot be admitted now: ${verdict.message}`);
      return { ...status, details: { ...status.details, retryAfterSeconds: askAgainSeconds } };
    }
  }
}

const nameOf = ({ metadata }: KubeObject): string => metadata.name || metadata.generateName || "";

function denied({ kind, object }: Review, code: number, reason: string, text: string): ApiStatus {
  const { plural } = kinds[kind].resource;
  const name = nameOf(object);
  return failure(code, reason, `${plural}.${group} "${name}" ${text}`, { name, group, kind: plural });
}

/** Field by field. */
function invalid({ kind, object }: Review, errors: readonly FieldError[]): ApiStatus {
  const lines = errors.map(formatFieldError);
  const name = nameOf(object);
  const text = lines.length === 1 ? lines[0] : `[${lines.join(", ")}]`;
  return failure(422, "Invalid", `${kind}.${group} "${name}" is invalid: ${text}`, {
    name,
    group,
    kind,
    causes: errors.map((error) => ({
      reason: error.type,
      message: formatFieldError(error).slice(error.path.length + 2),
      field: error.path,
    })),
  });
}
