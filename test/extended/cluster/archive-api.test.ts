/** The Archive API behind a real API server, with RBAC, the namespace controller and the garbage collector. */

import { expect, test } from "vitest";
import { postgresArchive } from "#archive/postgres.ts";
import { turnOffArchive } from "#test/cluster/archive.ts";
import { installPlatform, platformNamespace } from "#test/cluster/platform.ts";
import { apply, kubectl, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { checkArchiveApi } from "#test/support/archive-api.ts";
import { startPostgres } from "#test/support/postgres.ts";

test.runIf(ownCluster)(
  "RBAC applies, and deleting a namespace neither erases its runs nor needs the database",
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const postgres = cleanup.use(await startPostgres(await nodeAddress()));
    const archive = cleanup.adopt(postgresArchive(postgres.urlFile()), (opened) => opened.close());
    const secret = { name: "archive-api", namespace: platformNamespace };
    const labels = { "kruntimes.io/test": "true" };
    const credentials = { apiVersion: "v1", kind: "Secret", metadata: secret, stringData: { uri: postgres.url } };
    await apply([{ apiVersion: "v1", kind: "Namespace", metadata: { name: platformNamespace, labels } }, credentials]);
    cleanup.defer(turnOffArchive);
    await installPlatform({ archive: { secretName: secret.name } }, { timeout: "6m" });
    const { name } = cleanup.use(await testNamespace("archive-api"));
    const run = (verb: string, ...args: string[]) => kubectl([verb, "archivedworkflowruns", "-n", name, ...args]);
    await expect.poll(() => run("get"), { timeout: 120_000, interval: 1000 }).toBe("");
    for (const role of ["view", "edit"])
      await kubectl(["create", "rolebinding", role, `--clusterrole=${role}`, `--user=${role}`, "-n", name]);
    await checkArchiveApi(kubectl, archive, name);

    expect(await run("get", "--as=view")).toContain("twin");
    await expect(run("get", "twin", "--as=stranger")).rejects.toThrow("Forbidden");
    await expect(run("get", "-A", "--as=view")).rejects.toThrow("Forbidden");
    await expect(run("delete", "twin", "--as=view")).rejects.toThrow("Forbidden");
    await run("delete", "twin", "--as=edit", "--dry-run=server");

    await kubectl(["delete", "namespace", name]);
    await apply([{ apiVersion: "v1", kind: "Namespace", metadata: { name, labels } }]);
    expect(await run("get")).toBe("");
    expect((await archive.list({ name: "twin", limit: 10 })).items).toHaveLength(1);

    await postgres.kill();
    await expect(run("get")).rejects.toThrow("the archive is unavailable");
    await kubectl(["delete", "namespace", name]);
  },
);
