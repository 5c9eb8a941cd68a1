import { readRequester } from "#kube/requester.ts";
import type { Transport } from "#kube/transport.ts";
import { propertiesOf } from "#util/json.ts";
import { type Authenticate, reviewTimeoutMs } from "./access.ts";

const apiVersion = "authentication.k8s.io/v1";

/** Authenticates tokens with a TokenReview. */
export function tokenReviews(transport: Transport): Authenticate {
  return async (token) => {
    const response = await transport.request({
      method: "POST",
      path: `/apis/${apiVersion}/tokenreviews`,
      timeoutMs: reviewTimeoutMs,
      body: { apiVersion, kind: "TokenReview", spec: { token } },
    });
    const { authenticated, user } = propertiesOf(propertiesOf(response).status);
    return authenticated === true ? readRequester(user) : undefined;
  };
}
