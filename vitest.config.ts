import { defineConfig } from "vitest/config";

const common = {
  // Modules have no state that tests share: loading them once for each worker, not for each file, saves a quarter of the time.
  // A test that replaces a module (`vi.mock`) needs its own, and is at home in test/local.
  isolate: false,
  setupFiles: ["test/setup/fast-check.ts"],
  // Many tests count on nothing but CPU, which a busy machine has little of.
  testTimeout: 120_000,
  hookTimeout: 120_000,
  // What is waited for is a condition; this only ends a test that never gets there.
  expect: { poll: { timeout: 60_000, interval: 20 } },
};

/** Tests that lie beside their code and go deep: hundreds of processes or cases, real repositories, the largest sizes. */
const deep = [
  "controllers/workflow-run/{size,actions/storms,actions/retry-scenarios}",
  "extension-api/{logs/follow,logs/leak,pod-logs/shared-stream}",
  "lib/files/{files,removal}",
  "runtime/{executor/processes,executor/main,source/system-git,source/git-https,agent/functions/programs}",
  "scripts/{bundle,generate,statecharts-diff}",
  "lib/stores/s3/store",
  "workflows/github/builtin/checkout/checkout",
  "workflows/script/{shell,shell-differential}",
].map((name) => `${name}.test.ts`);

/** One way through each door, with real processes. */
const doors = ["test/integration/{data-sharing,library,krt-session,gateway,console}.test.ts"];

const globalSetup = ["test/setup/programs.ts"];

/** Each project is one layer of tests. `npm test` is the first two; `npx vitest run FILE` finds a file in any of them. */
export default defineConfig({
  test: {
    // The default leaves one core free, which is half of a small machine.
    maxWorkers: "100%",
    projects: [
      {
        test: {
          ...common,
          name: "unit",
          include: [
            "{api,machines,kube,lib,workflows,controllers,runtime,webhook,extension-api,gateway,sdk/typescript,console,local,cli,scripts}/**/*.test.ts",
          ],
          exclude: deep,
        },
      },
      { test: { ...common, name: "doors", include: doors, globalSetup } },
      { test: { ...common, name: "deep", include: deep } },
      { test: { ...common, name: "model", include: ["test/model/**/*.test.ts"] } },
      { test: { ...common, name: "fuzz", include: ["test/fuzz/**/*.test.ts"] } },
      {
        test: {
          ...common,
          name: "integration",
          include: ["test/integration/**/*.test.ts"],
          exclude: doors,
          globalSetup,
        },
      },
      { test: { ...common, name: "simulation", include: ["test/simulation/**/*.test.ts"] } },
    ],
  },
});
