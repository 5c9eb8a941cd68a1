import { expect, test } from "vitest";
import { referenceReviewsPath } from "#api/archive/references.ts";
import { createClient } from "#clients/client.ts";
import { reviewReferences } from "#extension-api/archive/references.ts";
import { type ApiRequest, failure, StatusError } from "#kube/transport.ts";
import { sweepArtifacts } from "#runtime/agent/artifacts/artifact-sweep.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

const namespace = "default";
const visitExpiring = () => Promise.reject(new Error("this sweep does not ask about expiry"));

/**
 * Sweeps a store whose entries are named by numbers, and adds the deleted entries to `deleted`.
 *
 * @param isArchived undefined if the API server does not serve the archive
 */
function sweep(
  count: number,
  deleted: string[],
  isArchived?: (entry: string, hasScanned: boolean) => boolean,
  hasArchive = true,
): Promise<number> {
  const fixture = new AgentFixture();
  let hasScanned = false;
  function request<T>(apiRequest: ApiRequest): Promise<T> {
    if (isArchived && apiRequest.path === referenceReviewsPath(namespace)) {
      const referencedEntries = async (_: string, entries: readonly string[]) =>
        entries.filter((entry) => isArchived(entry, hasScanned));
      return reviewReferences({ referencedEntries, visitExpiring }, namespace, apiRequest.body) as Promise<T>;
    }

    hasScanned = true;
    return fixture.client.transport.request(apiRequest);
  }

  const store = {
    ...fixture.store,
    async *list() {
      for (let n = 0; n < count; n++) yield { runUid: `${n}`, modifiedAt: 0, artifacts: [] };
    },
    delete: async (entry: string) => void deleted.push(entry),
  };
  const client = createClient({ ...fixture.client.transport, request });
  return sweepArtifacts(
    { client, clock: fixture.clock, store, namespace, logger, hasArchive },
    0,
    new AbortController().signal,
  );
}

test("a large store is swept in parts, and keeps exactly the archived entries", async () => {
  const deleted: string[] = [];
  expect(await sweep(200_003, deleted, (entry) => Number(entry) % 2 === 0)).toBe(100_001);
  expect(deleted.filter((entry) => Number(entry) % 2 === 0)).toEqual([]);
});

test("a run that moves between the cluster and the archive during a sweep keeps its data", async () => {
  const deleted: string[] = [];
  await sweep(3, deleted, (entry, hasScanned) => entry === (hasScanned ? "0" : "1"));
  expect(deleted).toEqual(["2"]);
});

test("an agent that started before the archive was enabled keeps the archived entries", async () => {
  const deleted: string[] = [];
  await sweep(3, deleted, (entry) => entry === "1", false);
  expect(deleted).toEqual(["0", "2"]);
});

test.each([
  [403, ["0"]],
  [404, ["0"]],
  [503, []],
])("an agent without an archive that gets the status %i for its review deletes %j", async (code, expected) => {
  const deleted: string[] = [];
  const reject = () => {
    throw new StatusError(failure(code, "Rejected", "no review"));
  };
  await Promise.allSettled([sweep(1, deleted, reject, false)]);
  expect(deleted).toEqual(expected);
});

test("a missing archive API is not mistaken for an empty archive", async () => {
  const deleted: string[] = [];
  await expect(sweep(3, deleted)).rejects.toMatchObject({ code: 404 });
  expect(deleted).toEqual([]);
});

test.each([{}, { spec: { entries: [1] } }, { spec: { entries: Array(1001).fill("a") } }])(
  "invalid review %# is rejected",
  async (body) => {
    await expect(
      reviewReferences({ referencedEntries: async () => [], visitExpiring }, namespace, body),
    ).rejects.toThrow("spec.entries must be");
  },
);
