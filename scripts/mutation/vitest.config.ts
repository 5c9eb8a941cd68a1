import { defineConfig } from "vitest/config";

/**
 * Tests as Stryker needs them: in one project. Those that count on many thousand steps are left out, since each fault
 * runs them.
 */
export default defineConfig({
  test: {
    include: ["**/*.test.ts"],
    exclude: ["**/node_modules/**", "**/{throughput,leak.integration}.test.ts"],
    setupFiles: ["test/setup/fast-check.ts", "test/setup/add-ons.ts", "scripts/mutation/fence.ts"],
    isolate: false,
    testTimeout: 60_000,
    hookTimeout: 60_000,
    expect: { poll: { timeout: 15_000, interval: 20 } },
  },
});
