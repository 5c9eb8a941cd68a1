import { defineConfig } from "vitest/config";

/** `npm run test:site` builds the documentation site and tests it in a real browser. It needs `chromium`. */
export default defineConfig({
  test: {
    name: "site",
    include: ["test/site/**/*.test.ts"],
    testTimeout: 120_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 60_000 } },
  },
});
