import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

/**
 * Configuration for `npm run chaos`, `soak`, `test:upgrade` and `test:lifecycle`. Each takes minutes and needs exclusive use of
 * this machine's cluster.
 */
export default defineConfig({
  root: fileURLToPath(new URL("../../..", import.meta.url)),
  test: {
    globalSetup: ["test/cluster/setup.ts"],
    include: ["test/cluster/long/*.test.ts"],
    fileParallelism: false,
    testTimeout: 900_000,
    hookTimeout: 900_000,
  },
});
