import { defineConfig } from "vitest/config";

/**
 * `npm run test:kubectl` runs tests with a real kubectl. It is separate from `npm test`, because kubectl may have to be built
 * first.
 */
export default defineConfig({
  test: {
    name: "kubectl",
    include: ["test/kubectl/**/*.test.ts"],
    globalSetup: ["test/kubectl/support/setup.ts", "test/setup/programs.ts"],
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
