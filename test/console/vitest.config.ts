import { defineConfig } from "vitest/config";

/** `npm run test:console` tests the console in a real browser. It is separate from `npm test`, because it needs `chromium`. */
export default defineConfig({
  test: {
    name: "console",
    include: ["test/console/**/*.test.ts"],
    globalSetup: ["test/setup/programs.ts"],
    testTimeout: 120_000,
    hookTimeout: 120_000,
  },
});
