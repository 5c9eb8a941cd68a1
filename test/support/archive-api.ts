/** The behavior of the Archive API that is the same on Kubernetes and on a local cluster. */
import { randomUUID } from "node:crypto";
import { expect } from "vitest";
import type { Archive } from "#archive/port.ts";
import { archiveRecord, type RecordOptions } from "#archive/testing/records.ts";

/** Returns the output, or throws an error that contains kubectl's message. */
type Kubectl = (args: readonly string[]) => Promise<string>;

/**
 * Archives the runs `first` and `twin` (twice) in a namespace, reads and deletes some of them, and leaves one `twin`.
 */
export async function checkArchiveApi(kubectl: Kubectl, archive: Archive, namespace: string): Promise<void> {
  const scope = await kubectl(["get", "namespace", namespace, "-o", "jsonpath={.metadata.uid}"]);
  const put = async (name: string, day: number, options: RecordOptions = {}, namespaceUid = scope) => {
    const metadata = { namespace, uid: randomUUID(), ...options.metadata };
    await archive.put(namespaceUid, archiveRecord(name, { ...options, metadata, created: Date.UTC(2026, 0, day) }));
    return metadata.uid;
  };

  const ownerReferences = [{ apiVersion: "kruntimes.io/v1alpha1", kind: "Workflow", name: "gone", uid: randomUUID() }];
  const first = await put("first", 1, {
    calledRuns: [archiveRecord("called").workflowRun],
    status: { phase: "Failed" },
  });
  const older = await put("twin", 2, { metadata: { labels: { team: "a" } }, spec: { inputs: { size: 2 } } });
  await put("of-earlier-namespace", 3, {}, randomUUID());
  const newer = await put("twin", 4, { metadata: { ownerReferences } });
  const run = (verb: string, ...args: string[]) => kubectl([verb, "archivedworkflowruns", "-n", namespace, ...args]);
  const uids = async (...args: string[]) => (await run("get", ...args)).match(/[0-9a-f-]{36}$/gm);

  expect(await run("get", "first")).toMatch(
    /^NAME +WORKFLOW +PHASE +REASON +AGE +SCHEDULED +TITLE +UID\nfirst +build +Failed/,
  );
  expect(await uids("-A", "--chunk-size=1")).toEqual([newer, older, first]);
  expect(await uids("--sort-by=.status.completionTime")).toEqual([first, older, newer]);
  expect(await uids("twin", older)).toEqual([newer, older]);
  expect(await uids("-l", "team notin (a)")).toEqual([newer, first]);
  expect(await uids("--field-selector=since=2026-01-02,until=2026-01-04,inputs.size=2")).toEqual([older]);
  expect(await uids("-A", `--field-selector=metadata.namespace=${namespace}`)).toEqual([newer, older, first]);
  expect(await run("get", "--field-selector=metadata.namespace=kube-system", "-o", "name")).toBe("");
  // The API server loads the schemas of an aggregated API in the background.
  await expect
    .poll(() => kubectl(["explain", "archivedworkflowruns.status.phase"]), { timeout: 120_000, interval: 1000 })
    .toContain("Current phase of the WorkflowRun");
  await expect(run("get", "of-earlier-namespace")).rejects.toThrow("NotFound");
  await expect(run("get", "--field-selector=color=red")).rejects.toThrow('"color" is not supported');
  await expect(run("get", "--watch")).rejects.toThrow("only the verbs get, list and delete");

  await expect(run("delete", "-l", "team=a")).rejects.toThrow("specify a UID");
  await expect(run("delete", "called")).rejects.toThrow('is a job of WorkflowRun "first"');
  await run("delete", newer, "--dry-run=server");
  await run("delete", "first", older);
  expect(await uids()).toEqual([newer]);
}
