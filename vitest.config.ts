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
  "{util,api,machines,kube,lib,workflows,controllers,runtime,webhook,extension-api,gateway,sdk/typescript,console,local,cli,scripts}";

/** Expensive tests that live next to their code, with hundreds of processes or cases, real repositories, or maximum sizes. */
const deep = [
  `${sources}/**/*.deep`,
  "scripts/statecharts-diff",
  "api/check-schema",
  "cli/lint/{github,lint}",
  "cli/local/prepare",
  "cli/manifests/{github,pasted}",
  "cli/system/repository",
  "console/server/single-sign-on",
  "controllers/scheduler/{engine.effort,engine.property,fair-sharing}",
  "controllers/workflow-action/collection",
  "controllers/workflow-run/{run/advance,step/cleanup,step/github,job/left-behind}",
  "controllers/workflow-run/actions/{cost,outcomes,retry,retry-scenarios,storms,used-workflows}",
  "controllers/workflow-run/concurrency/groups",
  "controllers/workflow-schedule/{controller,edits,entries}",
  "extension-api/logs/{follow,leak,shared-lines}",
  "extension-api/pod-logs/shared-stream",
  "gateway/{openapi,server}",
  "kube/reflector",
  "lib/files/{files,removal}",
  "lib/stores/filesystem/store",
  "lib/stores/s3/{pod-credentials,store}",
  "runtime/agent/functions/{function,programs,python-modules}",
  "runtime/agent/interpreters/{interpreters,protocol}",
  "runtime/agent/sessions/real-files",
  "runtime/agent/storage/workspace-sweep",
  "runtime/executor/{contract,event-log,main,processes}",
  "runtime/link/{abstract-socket,remote-executor}",
  "runtime/logs/splitter",
  "runtime/snapshots/snapshots",
  "runtime/source/{git-https,system-git}",
  "runtime/testing/conformance",
  "scripts/{bundle,generate-python-models}",
  "scripts/ci/github/statecharts-comment",
  "scripts/lint/architecture",
  "scripts/statecharts-diff/picture",
  "workflows/compile.property",
  "workflows/github/builtin/artifacts/artifacts",
  "workflows/github/builtin/setup/{installed,javascript,python}",
  "workflows/github/builtin/tools/{conda,go-proxy,registries}",
  "workflows/github/runner/system/{homes,run-step,services,steps}",
  "workflows/github/runner/values/script",
  "workflows/script/{node,python,shell,shell-differential,shell-field,words}",
].map((name) => `${name}.test.ts`);

/** Tests that do not fit in the time budget of `.ci/run`. `.ci/full slow` runs them. */
const slow = [
  "controllers/workflow-run/status/size",
  "runtime/link/direct-channel",
  "scripts/generate",
  "test/integration/restart",
  "workflows/github/builtin/checkout/checkout",
].map((name) => `${name}.test.ts`);

/** One test through each entry point, with real processes. */
const entryPoints = ["test/integration/{data-sharing,library,krt-session,gateway,console}.test.ts"];

/** The generated paths through the statecharts. */
const paths = "test/model/{paths,situations/*}.test.ts";

const globalSetup = ["test/setup/programs.ts"];

/** Each project is one layer of tests. `npm test` runs the first three, and `npx vitest run FILE` finds a file in any of them. */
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
      { test: { ...common, name: "model-paths", include: [paths] } },
      { test: { ...common, name: "deep", include: [...deep, "test/{compatibility,workflows}/*.test.ts"] } },
      { test: { ...common, name: "model", include: ["test/model/**/*.test.ts"], exclude: [paths] } },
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
      { test: { ...common, name: "simulation", include: ["test/simulation/**/*.test.ts"] } },
      { test: { ...common, name: "slow", include: slow, globalSetup } },
    ],
  },
});
