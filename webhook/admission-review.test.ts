import { expect, test } from "vitest";
import { readReview, responseTo } from "./admission-review.ts";

const parsed = readReview(
  JSON.stringify({
    apiVersion: "admission.k8s.io/v1",
    kind: "AdmissionReview",
    request: {
      uid: "1",
      kind: { group: "kruntimes.io", version: "v1alpha1", kind: "Workflow" },
      operation: "CREATE",
      namespace: "n",
      userInfo: { username: "ann", groups: ["devs"] },
      object: { metadata: { name: "ci" }, spec: { jobs: {} } },
    },
  }),
);

const respond = (warnings: readonly string[]) =>
  JSON.parse(responseTo(parsed, { kind: "admitted", warnings })).response as { warnings?: string[] };

test("the requester is parsed with the request", () => {
  expect(parsed.review?.requester).toEqual({ username: "ann", groups: ["devs"] });
});

test("an allowed response includes warnings only if there are any", () => {
  expect(respond(["there is no Action x"])).toEqual({ uid: "1", allowed: true, warnings: ["there is no Action x"] });
  expect(respond([])).toEqual({ uid: "1", allowed: true });
});

test("warnings stay within the API server's limits of 256 characters each and 4096 in total", () => {
  const { warnings = [] } = respond(Array.from({ length: 50 }, (_, n) => `${n} ${"x".repeat(300)}`));
  expect(Math.max(...warnings.map((text) => text.length))).toBe(256);
  expect(warnings.join("").length).toBeLessThanOrEqual(4096);
  expect(warnings).toHaveLength(16);
});
