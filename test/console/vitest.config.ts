import { defineConfig } from "vitest/config";

/** The console in a real browser: `npm run test:console`. Apart from `npm test`, because it needs the program `chromium`. */
export default defineConfig({
  test: {
    name: "console",
    include: ["test/console/**/*.test.ts"],
    globalSetup: ["test/setup/programs.ts"],
    testTimeout: 120_000,
    hookTimeout: 120_000,
  },
});
