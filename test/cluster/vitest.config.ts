import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

const common = {
  setupFiles: ["test/setup/fast-check.ts"],
  // These limits only end a test that hangs. Starting a Pod takes half a minute while other files start theirs.
  testTimeout: 300_000,
  hookTimeout: 300_000,
  // The summary of `.ci/run` shows a failure's message but not its diff.
  chaiConfig: { truncateThreshold: 450 },
};

/**
 * `npm run test:cluster` runs the tests that need real Kubernetes and real images. Most tests share one installation, each in a
 * dedicated namespace. They mostly wait, so several files run concurrently. Files in `alone/` change or stop the installation,
 * so they run one at a time. `first/` installs it, and `last/` injects faults. (Vitest runs a group with number 0 and one worker
 * last.)
 */
export default defineConfig({
  root: fileURLToPath(new URL("../..", import.meta.url)),
  test: {
    globalSetup: ["test/cluster/setup.ts"],
    projects: [
      {
        test: {
          ...common,
          name: "first",
          include: ["test/cluster/first/*.test.ts"],
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          ...common,
          name: "cluster",
          include: ["test/cluster/*.test.ts"],
          maxWorkers: 4,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          ...common,
          name: "alone",
          include: ["test/cluster/alone/*.test.ts"],
          maxWorkers: 1,
          fileParallelism: false,
          sequence: { groupOrder: 3 },
        },
      },
      { test: { ...common, name: "last", include: ["test/cluster/last/*.test.ts"], sequence: { groupOrder: 4 } } },
    ],
  },
});
