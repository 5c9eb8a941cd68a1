/** For any request and any API server response, access to a workspace requires an explicit allow. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { webhookAddOns } from "#test/support/admission.ts";
import { createHandler } from "./handler.ts";
import { liveLookups } from "./lookups.ts";
import { type Child, childMeta, controller, owner, run, workspace } from "./testing/objects.ts";

/** Creates a webhook whose API server returns the given response for each path. */
function webhook(respond: (path: string) => unknown) {
  const clock = new VirtualClock();
  const handle = async ({ path }: { path: string }) => respond(path);
  const watch = async () => {
    throw new Error("nothing to watch");
  };

  const client = createClient(memoryTransport({ handle, watch }, clock));
  return createHandler({
    addOns: webhookAddOns,
    lookups: liveLookups(() => client, clock),
    controller,
    clock,
    logger: silentLogger,
  });
}

const notFound = () => {
  throw new StatusError(failure(404, "NotFound", "not there"));
};

test("any body gets a denial or an error", async () => {
  const { handle } = webhook(notFound);
  const partialReview = fc.record({
    apiVersion: fc.constant("admission.k8s.io/v1"),
    kind: fc.constant("AdmissionReview"),
    request: fc.jsonValue(),
  });
  const body = fc.oneof(
    fc.string(),
    fc.json(),
    partialReview.map((value) => JSON.stringify(value)),
  );
  await fc.assert(
    fc.asyncProperty(body, async (text) => {
      const { status, body: response } = await handle({ body: text });
      expect([200, 400, 500]).toContain(status);
      if (status === 200) expect(typeof JSON.parse(response).response.uid).toBe("string");
    }),
    { numRuns: 300 },
  );
});

const review = (object: object, userInfo: unknown) =>
  JSON.stringify({
    apiVersion: "admission.k8s.io/v1",
    kind: "AdmissionReview",
    request: {
      uid: "1",
      kind: { group: "kruntimes.io", version: "v1alpha1", kind: "Run" },
      operation: "CREATE",
      namespace: "n",
      userInfo,
      object,
    },
  });

const maybe = <T>(...values: T[]) => fc.constantFrom(undefined, ...values);
const anyJson = fc.jsonValue({ maxDepth: 1 });
const status = fc.oneof(
  anyJson,
  fc.constant({ allowed: true }),
  fc.record(
    {
      allowed: fc.oneof(fc.boolean(), fc.boolean(), anyJson),
      denied: fc.oneof(fc.constant(undefined), fc.boolean(), anyJson),
      reason: fc.oneof(fc.string(), anyJson),
    },
    { requiredKeys: ["allowed"] },
  ),
);
const userInfo = fc.oneof(
  anyJson,
  fc.record({
    username: fc.oneof(fc.string({ minLength: 1 }), anyJson),
    groups: fc.oneof(fc.array(fc.string()), anyJson),
  }),
);

test("users other than the controller are admitted only by a review that allows and does not deny", async () => {
  let admitted = 0;
  await fc.assert(
    fc.asyncProperty(userInfo, status, async (user, reported) => {
      const { handle } = webhook((path) =>
        path.endsWith("/subjectaccessreviews") ? { status: reported } : workspace({ name: "shared" }),
      );
      const { body } = await handle({ body: review(run(childMeta("r")), user) });
      if (!JSON.parse(body).response.allowed) return;

      admitted++;
      const { allowed, denied } = reported as { allowed?: unknown; denied?: unknown };
      expect([allowed, denied ?? false]).toEqual([true, false]);
      expect((user as { username: string }).username.length).toBeGreaterThan(0);
    }),
    { numRuns: 1000 },
  );
  expect(admitted).toBeGreaterThan(20);
});

const unusualChild: fc.Arbitrary<Child> = fc.record(
  {
    ownerName: maybe("w", "w", "x"),
    ownerUid: maybe("w-uid", "w-uid", "x-uid", ""),
    ownerKind: maybe("WorkflowRun", "WorkflowRun", "Workflow"),
    isController: maybe(true, true, false),
    uidLabel: maybe("w-uid", "w-uid", "x-uid"),
    job: maybe("build", "build", "deploy", ""),
  },
  { requiredKeys: [] },
) as fc.Arbitrary<Child>;

/** A child as the controller creates it, or with an anomaly. */
const child = fc.oneof(fc.constant<Child>({}), unusualChild);

test("the controller is admitted only if owner, UID, labels and job all match, regardless of any review", async () => {
  let admitted = 0;
  await fc.assert(
    fc.asyncProperty(
      child,
      child,
      fc.constantFrom("w-uid", "w-uid", "new"),
      async (runOptions, workspaceOptions, liveUid) => {
        const live = { ...owner, metadata: { ...owner.metadata, uid: liveUid } };
        const runMetadata = childMeta("r", runOptions);
        const workspaceMetadata = childMeta("shared", workspaceOptions);
        const { handle } = webhook((path) => {
          if (path.endsWith("/subjectaccessreviews")) return { status: { allowed: true } };
          if (path.includes("/workflowruns/")) return path.endsWith("/w") ? live : notFound();
          return workspace(workspaceMetadata);
        });
        const { body } = await handle({ body: review(run(runMetadata), { username: controller }) });
        if (!JSON.parse(body).response.allowed) return;

        admitted++;
        const facts = [runMetadata, workspaceMetadata].map(({ labels, ownerReferences }) => [labels, ownerReferences]);
        expect(facts[0]).toEqual(facts[1]);
        expect(runMetadata.ownerReferences).toMatchObject([
          { kind: "WorkflowRun", name: "w", uid: liveUid, controller: true },
        ]);
        expect(Object.values(runMetadata.labels ?? {})).toContain(liveUid);
      },
    ),
    { numRuns: 1000 },
  );
  expect(admitted).toBeGreaterThan(20);
});
