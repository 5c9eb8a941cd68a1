import type { Runtime } from "../kinds/runtime.ts";
import { group } from "../labels.ts";
import { forbidden, invalid, type Rule } from "./rule.ts";

/** The syntax of an annotation key in Kubernetes: an optional DNS subdomain and a slash, then a name of at most 63 characters. */
const annotationKey =
  /^((?=[^/]{1,253}\/)[a-z\d]([-a-z\d]*[a-z\d])?(\.[a-z\d]([-a-z\d]*[a-z\d])?)*\/)?[a-z\d]([-\w.]{0,61}[a-z\d])?$/i;

/** The annotations of the ServiceAccount are valid, and none of them exposes the agent's token. */
export const runtimeServiceAccount: Rule<Runtime> = ({ spec }) =>
  Object.keys(spec.serviceAccount?.annotations ?? {}).flatMap((key) => {
    const path = `spec.serviceAccount.annotations[${key}]`;
    if (!annotationKey.test(key)) {
      return [invalid(path, "is not a valid annotation key", "Use a key such as eks.amazonaws.com/role-arn.")];
    }
    if (key.startsWith(`${group}/`)) {
      return [forbidden(path, `the prefix ${group}/ is reserved for kruntimes`, "Use another prefix.")];
    }
    if (key === "eks.amazonaws.com/audience") {
      const message =
        "a custom audience is not allowed, because programs in the Pod could then get a token that lets them impersonate the kruntimes agent";
      return [forbidden(path, message, "Remove the annotation. The default audience works with STS.")];
    }
    return [];
  });
