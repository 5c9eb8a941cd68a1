import { expect, test } from "vitest";
import type { Access } from "#kube/access-review.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Requester } from "#kube/requester.ts";
import { type ApiRequest, failure, StatusError } from "#kube/transport.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { propertiesOf } from "#util/json.ts";
import { reviewTimeoutMs, reviewUse } from "./access-review.ts";

const ann: Requester = {
  username: "ann",
  uid: "u-1",
  groups: ["devs", "system:authenticated"],
  extra: { "example.com/team": ["a", "b"] },
};
const workspace = { namespace: "n", name: "shared" };

function server(respond: (request: ApiRequest) => unknown) {
  const requests: ApiRequest[] = [];
  const clock = new VirtualClock();
  const transport = memoryTransport(
    {
      handle: async (request) => {
        requests.push(request);
        return respond(request);
      },
      watch: async () => {
        throw new Error("nothing to watch");
      },
    },
    clock,
  );
  return { transport, requests, clock };
}

const review = (status: unknown, requester = ann) => {
  const { transport, requests } = server(() => ({ kind: "SubjectAccessReview", status }));
  return { respond: reviewUse(transport, requester, workspace), requests };
};

test("the review has the verb use, the subresource use, the workspace's name and the requester's full identity", async () => {
  const { respond, requests } = review({ allowed: true });
  await respond;
  expect(requests).toMatchObject([
    {
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/subjectaccessreviews",
      body: {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SubjectAccessReview",
        spec: {
          user: "ann",
          uid: "u-1",
          groups: ["devs", "system:authenticated"],
          extra: { "example.com/team": ["a", "b"] },
          resourceAttributes: {
            namespace: "n",
            verb: "use",
            group: "kruntimes.io",
            version: "v1alpha1",
            resource: "persistentworkspaces",
            subresource: "use",
            name: "shared",
          },
        },
      },
    },
  ]);
});

test("unknown requester attributes are omitted", async () => {
  const { respond, requests } = review({ allowed: true }, { username: "bob" });
  await respond;
  const spec = propertiesOf(propertiesOf(requests[0]?.body).spec);
  expect(Object.keys(spec)).toEqual(["user", "resourceAttributes"]);
});

const responses: Record<string, { status: unknown; want: Access }> = {
  allowed: { status: { allowed: true }, want: { allowed: true } },
  "allowed by one authorizer while another one failed": {
    status: { allowed: true, evaluationError: "one is away" },
    want: { allowed: true },
  },
  "not allowed": { status: { allowed: false, reason: "no role" }, want: { allowed: false, why: "no role" } },
  denied: { status: { allowed: false, denied: true }, want: { allowed: false, why: "" } },
  "a denial beside a permission": { status: { allowed: true, denied: true }, want: { allowed: false, why: "" } },
  "not allowed, and an authorizer failed": {
    status: { allowed: false, reason: "a", evaluationError: "b" },
    want: { allowed: false, why: "a; b" },
  },
};

test.each(Object.entries(responses))("%s", async (_, { status, want }) => {
  expect(await review(status).respond).toEqual(want);
});

test.each([
  ["no status", undefined],
  ["an empty status", {}],
  ["a word for a truth value", { allowed: "true" }],
  ["a number for a denial", { allowed: true, denied: 0 }],
  ["nothing", null],
])("a response with %s is invalid", async (_, status) => {
  await expect(review(status).respond).rejects.toThrow("does not specify whether access is allowed");
});

test("an empty response is invalid", async () => {
  const { transport } = server(() => undefined);
  await expect(reviewUse(transport, ann, workspace)).rejects.toThrow("does not specify whether access is allowed");
});

test("an API server error is propagated", async () => {
  const { transport } = server(() => {
    throw new StatusError(failure(403, "Forbidden", "not you"));
  });
  await expect(reviewUse(transport, ann, workspace)).rejects.toThrow("not you");
});

test("the review times out after about two seconds", async () => {
  expect(reviewTimeoutMs).toBe(2000);
  const { transport, clock } = server(() => new Promise(() => {}));
  const pending = reviewUse(transport, ann, workspace);
  const outcome = expect(pending).rejects.toThrow(/subjectaccessreviews/);
  await clock.elapse(2000);
  await outcome;
});
