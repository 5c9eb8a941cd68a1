import { copyBody } from "../decode.ts";
import { isObject } from "../json.ts";
import type { Kind, VerbRequest, VerbResponse } from "../types.ts";
import { defineKind } from "./define.ts";

/**
 * Reviews are queries about access and identity that are evaluated but not stored. This server has no RBAC, so
 * everything is allowed.
 */
const authorization = { group: "authorization.k8s.io", version: "v1" } as const;
const selfReview = { kind: "SelfSubjectReview", plural: "selfsubjectreviews" } as const;
const rulesReview = { kind: "SelfSubjectRulesReview", plural: "selfsubjectrulesreviews" } as const;

/** The review kinds. */
export const accessReviews = [
  defineKind({ ...authorization, kind: "SubjectAccessReview", plural: "subjectaccessreviews", namespaced: false }),
  defineKind({
    ...authorization,
    kind: "SelfSubjectAccessReview",
    plural: "selfsubjectaccessreviews",
    namespaced: false,
  }),
  defineKind({ ...authorization, kind: "LocalSubjectAccessReview", plural: "localsubjectaccessreviews" }),
  defineKind({ ...authorization, ...rulesReview, namespaced: false }),
  defineKind({ group: "authentication.k8s.io", version: "v1", ...selfReview, namespaced: false }),
];

/** Returns whether a kind is a review. */
export function isReview({ group }: Pick<Kind, "group">): boolean {
  return group === "authorization.k8s.io" || group === "authentication.k8s.io";
}

/** Responds to a review by allowing the request. */
export function review(request: VerbRequest): VerbResponse {
  const body = copyBody(request.body);
  const { kind, apiVersion } = request.target.kind;
  return {
    code: 201,
    body: { ...(isObject(body) ? body : {}), kind, apiVersion, status: statusOf(request) },
    warnings: [],
  };
}

function statusOf({ target, user }: VerbRequest): object {
  switch (target.kind.kind) {
    case selfReview.kind:
      return { userInfo: { ...user, username: user?.username ?? "system:anonymous" } };
    case rulesReview.kind:
      return {
        resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"] }],
        nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
        incomplete: false,
      };
    default:
      return { allowed: true, reason: "the embedded API server has no RBAC" };
  }
}
