import { defineConfig } from "vitest/config";

/**
 * `npm run test:local` runs long tests, mostly of whole programs as processes. It is separate from `npm test`, because it takes
 * minutes.
 */
export default defineConfig({
  test: {
    name: "local",
    include: ["test/local/**/*.test.ts"],
    globalSetup: ["test/setup/programs.ts"],
    // The tests spend much of their time waiting for processes.
    maxWorkers: 3,
    testTimeout: 420_000,
    hookTimeout: 60_000,
  },
});
