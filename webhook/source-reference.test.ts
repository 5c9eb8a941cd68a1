import { expect, test } from "vitest";
import { review } from "#test/support/admission.ts";
import type { Review } from "./check.ts";
import { controller, lookups } from "./testing/objects.ts";

const metadata = { name: "ci", uid: "a" };

function specWith(entry: string, run = "true") {
  const artifact = {
    name: "source",
    driver: "Filesystem",
    type: "Directory",
    location: { filesystem: { path: `runs/${entry}/artifacts/content` } },
    sizeBytes: 1,
    digest: `sha256:${"0".repeat(64)}`,
  };
  return { source: { artifact }, jobs: { a: { "runs-on": "bash", steps: [{ run }] } } };
}

const objects = {
  Workflow: (entry: string, run?: string) => ({ metadata, spec: specWith(entry, run) }),
  WorkflowRun: (entry: string) => ({
    metadata,
    spec: { workflowRef: { name: "ci" }, trial: { workflows: { ci: specWith(entry) } } },
  }),
};

/** Everyone can create WorkflowRuns, and only `admin` can create Runs. */
async function verdictFor(username: string, write: Pick<Review, "kind" | "object" | "oldObject">): Promise<string> {
  const found = lookups({
    async mayStart(_user, _namespace, resource) {
      if (resource === "workflowruns" || username === "admin") return { allowed: true };
      if (username === "unknown") throw new Error("the authorizer is unavailable");
      return { allowed: false, why: "" };
    },
  });
  const operation = write.oldObject ? "UPDATE" : "CREATE";
  const request: Review = { ...write, operation, namespace: "n", requester: { username } };
  return JSON.stringify(await review(request, { lookups: found, controller }));
}

test.each([
  ["admin", "source_1", /admitted/],
  ["ann", "source_1", /forbidden.*source.artifact requires permission to create runs/],
  ["unknown", "source_1", /undecided/],
  ["admin", "upload-1", /invalid.*was not uploaded as a source/],
])("a Workflow or a trial from %s that refers to %s", async (username, entry, verdict) => {
  for (const kind of ["Workflow", "WorkflowRun"] as const) {
    expect(await verdictFor(username, { kind, object: objects[kind](entry) })).toMatch(verdict);
  }
});

test("an update requires the permission only if it changes the source", async () => {
  const update = { kind: "Workflow", oldObject: objects.Workflow("source_1") } as const;
  expect(await verdictFor("ann", { ...update, object: objects.Workflow("source_1", "ls") })).toMatch(/admitted/);
  expect(await verdictFor("ann", { ...update, object: objects.Workflow("source_2") })).toMatch(/forbidden/);
});

test("the controller can recreate an archived trial", async () => {
  const object = objects.WorkflowRun("source_1");
  expect(await verdictFor(controller, { kind: "WorkflowRun", object })).toMatch(/admitted/);
});
