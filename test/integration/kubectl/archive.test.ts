import { expect, test } from "vitest";
import { sqliteArchive } from "#archive/sqlite.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { checkArchiveApi } from "#test/support/archive-api.ts";
import { KubectlCluster } from "./support/kubectl.ts";

test("kubectl reads and deletes archived runs, and an unavailable archive is not reported as empty", async () => {
  await using cleanup = new AsyncDisposableStack();
  const archive = sqliteArchive(":memory:");
  const fixture = cleanup.adopt(await KubectlCluster.start({ archiveDatabase: archive }), (started) => started.stop());
  await checkArchiveApi((args) => fixture.kubectl(args), archive, "default");

  await archive.close();
  const errorOf = async (...args: string[]) => (await krtInProcess(fixture.cluster.cluster.kubeconfig, args)).err;
  expect(await fixture.failureOf("get archivedworkflowruns")).toContain("the archive is unavailable");
  expect(await errorOf("workflow", "get", "twin")).toContain("the archive is unavailable");
  // Clients that follow a workflow rely on a 404 for a step that has not started.
  expect(
    await fixture.failureOf("get --raw /apis/logs.kruntimes.io/v1alpha1/namespaces/default/runs/later/log"),
  ).toMatch(/NotFound.*could not check the archive/);
});
