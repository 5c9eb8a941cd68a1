import { expect, test } from "vitest";
import { apiVersion } from "#api/labels.ts";
import { createClient } from "#clients/client.ts";
import { type ApiRequest, failure, StatusError, type Transport } from "#kube/transport.ts";
import { isRetryable } from "#stores/port.ts";
import { requireAvailableFiles } from "./job-files.ts";

const completionTime = "2026-01-01T00:00:00Z";
const ownerReferences = [{ apiVersion, kind: "WorkflowRun", name: "top", uid: "top-uid", controller: true }];
const workflowRuns: Record<string, object> = {
  top: { metadata: { name: "top", uid: "top-uid" }, status: { completionTime } },
  called: { metadata: { name: "called", uid: "called-uid", ownerReferences }, status: {} },
};

function check(name: string, secondsAfterEnd: number): Promise<void> {
  async function request({ path }: ApiRequest): Promise<object> {
    const found = workflowRuns[path.split("/").at(-1) ?? ""];
    if (found === undefined) throw new StatusError(failure(500, "InternalError", "etcd is unavailable"));
    return found;
  }

  const client = createClient({ request } as unknown as Transport);
  const clock = { now: () => Date.parse(completionTime) + secondsAfterEnd * 1000 };
  const files = { stamp: { runAttempt: 1, retentionSeconds: 60 }, caller: { name, uid: `${name}-uid` } };
  return requireAvailableFiles({ client, clock }, "default", files);
}

test.each(["top", "called"])("the files of a job in the %s run expire after the end of the top run", async (name) => {
  await check(name, 59);
  await expect(check(name, 60)).rejects.toThrow("has expired");
});

test("files are not served while their run cannot be read", async () => {
  await expect(check("unreadable", 0)).rejects.toSatisfy(isRetryable);
});
