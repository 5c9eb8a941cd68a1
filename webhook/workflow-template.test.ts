import { expect, test } from "vitest";
import type { Lookups } from "./lookups.ts";
import { review } from "./review.ts";
import { lookups } from "./testing/objects.ts";

const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
const workflow = (cron?: string) => ({
  metadata: { uid: "uid", name: "w" },
  spec: { jobs, ...(cron && { true: { schedule: [{ cron }] } }) },
});
const no: Lookups["mayStart"] = async () => ({ allowed: false, why: "" });

test.each<[string, string | undefined, Lookups["mayStart"]]>([
  ["admitted", "0 0 * * *", async () => ({ allowed: true })],
  ["forbidden", "0 0 * * *", no],
  ["undecided", "0 0 * * *", () => Promise.reject(new Error("away"))],
  ["admitted", undefined, no],
])("a schedule needs permission to start runs: %s with %s", async (kind, cron, mayStart) => {
  const request = {
    kind: "Workflow",
    namespace: "default",
    object: workflow(cron),
    oldObject: workflow("1 1 * * *"),
    requester: { username: "u", groups: [] },
  } as const;
  for (const operation of ["CREATE", "UPDATE"] as const) {
    expect(await review({ ...request, operation }, { lookups: lookups({ mayStart }), controller: "c" })).toMatchObject({
      kind,
    });
  }
});
