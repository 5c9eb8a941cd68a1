import { defineConfig } from "vitest/config";

const common = {
  // Modules have no shared test state, so they are loaded once per worker instead of once per file, which saves a quarter of the
  // time. Tests that use `vi.mock` need isolation and belong in test/local.
  isolate: false,
  setupFiles: ["test/setup/fast-check.ts"],
  // Many tests are CPU-bound, and are slow on a busy machine.
  testTimeout: 120_000,
  hookTimeout: 120_000,
  // Tests wait for conditions. This timeout only ends a test whose condition never holds.
  expect: { poll: { timeout: 60_000, interval: 20 } },
};

const sources =
  "{api,machines,kube,lib,workflows,controllers,runtime,webhook,extension-api,gateway,sdk/typescript,console,local,cli,scripts}";

/** Expensive tests that live next to their code, with hundreds of processes or cases, real repositories, or maximum sizes. */
const deep = [
  `${sources}/**/*.deep`,
  "controllers/workflow-run/{actions/storms,actions/retry-scenarios}",
  "extension-api/{logs/follow,logs/leak,pod-logs/shared-stream}",
  "lib/files/{files,removal}",
  "runtime/{executor/processes,executor/main,source/system-git,source/git-https,agent/functions/programs}",
  "runtime/{agent/sessions/real-files,agent/functions/python-modules}",
  "scripts/bundle",
  "runtime/agent/interpreters/interpreters",
  "lib/stores/s3/store",
  "workflows/github/{builtin/setup/python,builtin/setup/installed,runner/system/run-step}",
  "workflows/script/{shell,shell-differential}",
].map((name) => `${name}.test.ts`);

/** Tests that do not fit in the time budget of `.ci/run`. `.ci/full slow` runs them. */
const slow = [
  "controllers/workflow-run/size",
  "runtime/link/direct-channel",
  "scripts/{generate,statecharts-diff}",
  "test/integration/{function-dependencies,restart}",
  "test/simulation/regressions",
  "workflows/github/builtin/checkout/checkout",
].map((name) => `${name}.test.ts`);

/** One test through each entry point, with real processes. */
const entryPoints = ["test/integration/{data-sharing,library,krt-session,gateway,console}.test.ts"];

const globalSetup = ["test/setup/programs.ts"];

/** Each project is one layer of tests. `npm test` runs the first two, and `npx vitest run FILE` finds a file in any of them. */
export default defineConfig({
  test: {
    // The default leaves one core free, which is half of a small machine.
    maxWorkers: "100%",
    projects: [
      {
        test: {
          ...common,
          name: "unit",
          include: [`${sources}/**/*.test.ts`],
          exclude: [...deep, ...slow],
        },
      },
      { test: { ...common, name: "entry-points", include: entryPoints, globalSetup } },
      { test: { ...common, name: "deep", include: [...deep, "test/compatibility/*.test.ts"] } },
      { test: { ...common, name: "model", include: ["test/model/**/*.test.ts"] } },
      { test: { ...common, name: "fuzz", include: ["test/fuzz/**/*.test.ts"] } },
      {
        test: {
          ...common,
          name: "integration",
          include: ["test/integration/**/*.test.ts"],
          exclude: [...entryPoints, ...slow],
          globalSetup,
        },
      },
      { test: { ...common, name: "simulation", include: ["test/simulation/**/*.test.ts"], exclude: slow } },
      { test: { ...common, name: "slow", include: slow, globalSetup } },
    ],
  },
});
