import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

/** `npm run chaos`, `soak`, `test:upgrade` and `test:lifecycle`: each takes minutes, and has the cluster of this machine to itself. */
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
