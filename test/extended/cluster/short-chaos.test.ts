import { test } from "vitest";
import { quickSweeps, round } from "#test/cluster/chaos/round.ts";
import { installPlatform } from "#test/cluster/platform.ts";
import { ownCluster } from "#test/cluster/volumes.ts";

test.runIf(ownCluster)(
  "a short round of chaos loses no Run, starts none twice, and leaves nothing",
  { timeout: 900_000 },
  async () => {
    await installPlatform(quickSweeps);
    await round({ runCount: 80, workflowCount: 4, isLong: false });
  },
);
