/** A file's path decides its tier: unit, integration, e2e or extended. See CONTRIBUTING.md. */
import { defaultExclude, defineConfig, type TestUserConfig } from "vitest/config";

const sources =
  "{util,system,api,machines,kube,clients,lib,workflows,controllers,runtime,webhook,extension-api,gateway,add-ons,sdk/typescript,console,local,cli,scripts}";

const programs = "test/setup/programs.ts";
const compileCache = "test/setup/compile-cache.ts";
const setupFiles = [compileCache, "test/setup/fast-check.ts", "test/setup/add-ons.ts"];

/**
 * Node.js loads the sources itself, and caches their bytecode. With Vite's module runner, a test file that imports a
 * local cluster takes twice as long to start, and every use of an import calls a getter.
 */
const nativeModules: TestUserConfig = {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  setupFiles: [compileCache],
};

/** These tests replace the exports of a module, which requires Vite's module runner. */
const moduleMocks = ["test/integration/local/workspace-removal.test.ts", "test/simulation/cordoned-jobs.test.ts"];

/** `.ci/run` runs these tests only once, with coverage, through `npm run test:observers`. */
const measuredSituations = "test/model/situations/{persistent-workspace,run,workflow-action,job}*.test.ts";

/** These tests run on a virtual clock, so `.ci/run` can give them the CPU time that other tests leave unused. */
const controllerTests = ["{controllers,add-ons/*/controller}/**/*.integration.test.ts", "test/workflows/**/*.test.ts"];

/** Tests wait for conditions, so a timeout only ends a test that hangs. It must be long enough for a busy machine. */
const timeout = (seconds: number): TestUserConfig => ({ testTimeout: seconds * 1000, hookTimeout: seconds * 1000 });
const expect = { poll: { timeout: 60_000, interval: 20 } };

/** Modules are loaded once per worker instead of once per file, which saves a quarter of the time. */
const shared: TestUserConfig = { isolate: false, setupFiles, expect, ...timeout(120) };
const compiled: TestUserConfig = { ...shared, globalSetup: [programs] };

/** Long scenarios, which spend much of their time waiting for processes. */
const scenarios: TestUserConfig = { globalSetup: [programs], expect, ...timeout(420) };

/** The client, such as a browser, needs a core too. */
const withClient: TestUserConfig = {
  globalSetup: [programs],
  isolate: false,
  maxWorkers: "50%",
  expect,
  ...timeout(120),
};

const kubernetes: TestUserConfig = {
  globalSetup: ["test/cluster/setup.ts"],
  setupFiles,
  maxWorkers: 1,
  // The default interval is longer, which spares the API server.
  expect: { poll: { timeout: expect.poll.timeout } },
  // The summary of `.ci/run` shows a failure's message but not its diff.
  chaiConfig: { truncateThreshold: 450 },
  ...timeout(300),
};

const project = (name: string, include: string[], options: TestUserConfig): TestUserConfig => ({
  name,
  include,
  ...nativeModules,
  ...options,
  exclude: [
    ...defaultExclude,
    ...moduleMocks,
    ...(name.startsWith("extended:") ? [] : ["**/*.extended.test.ts"]),
    ...(options.exclude ?? []),
  ],
});

/** The tests in `test/TIER/NAME` form the project `TIER:NAME`. */
const folder = (path: string, options: TestUserConfig): TestUserConfig =>
  project(path.replace("/", ":"), [`test/${path}/**/*.test.ts`], options);

/** The groups run in this order, and the projects of one group run concurrently. */
const unitAndIntegration = [
  [project("unit", [`${sources}/**/*.test.ts`], { ...shared, exclude: ["**/*.integration.test.ts"] })],
  [
    project("integration:code", [`${sources}/**/*.integration.test.ts`, "test/**/*.test.ts"], {
      ...shared,
      exclude: ["test/{integration,e2e,extended,fuzz,model,simulation}/**", ...controllerTests],
    }),
    project("integration:controllers", controllerTests, shared),
    ...["fuzz", "model", "simulation"].map((name) =>
      project(`integration:${name}`, [`test/${name}/**/*.test.ts`], { ...shared, exclude: [measuredSituations] }),
    ),
    project("integration:observers", [measuredSituations], shared),
    project(
      "integration:components",
      ["test/integration/*.test.ts", "test/integration/shared-rules/*.test.ts"],
      compiled,
    ),
    folder("integration/local", scenarios),
    { name: "integration:mocks", include: moduleMocks, ...scenarios },
  ],
  [
    folder("integration/kubectl", {
      ...withClient,
      globalSetup: ["test/integration/kubectl/support/setup.ts", programs],
    }),
    folder("integration/browser", { ...withClient, hookTimeout: 600_000 }),
  ],
];

const e2eAndExtended = [
  [folder("e2e/host", { ...scenarios, maxWorkers: 3 })],
  [folder("e2e/install", kubernetes)],
  // These files share the installation, and mostly wait.
  [project("e2e:parallel", ["test/e2e/*.test.ts"], { ...kubernetes, maxWorkers: 4 })],
  [folder("e2e/serial", kubernetes)],
  [project("extended:slow", [`{${sources},test}/**/*.extended.test.ts`, "test/extended/*.test.ts"], compiled)],
  [folder("extended/local", { ...scenarios, maxWorkers: 3 })],
  [folder("extended/disruption", kubernetes)],
  [folder("extended/cluster", { ...kubernetes, ...timeout(900) })],
];

// These tiers change the machine or the cluster in KUBECONFIG, so a plain `vitest` or `vitest run workflow` must not
// start them.
const isRequested = process.argv.slice(2).some((argument) => /\b(e2e|extended)\b/.test(argument));

export default defineConfig({
  test: {
    // The default leaves one core free, which is half of a small machine.
    maxWorkers: "100%",
    // Python images often set this variable. Every program would then compile packages such as pandas again.
    env: { PYTHONDONTWRITEBYTECODE: "" },
    projects: [...unitAndIntegration, ...(isRequested ? e2eAndExtended : [])].flatMap((group, index) =>
      group.map((options) => ({ test: { ...options, sequence: { groupOrder: index + 1 } } })),
    ),
    coverage: {
      include: [`${sources}/**/*.{ts,tsx}`],
      exclude: ["scripts/**", "**/{gen,testing}/**", "**/*.{d,gen,test}.ts"],
      reporter: ["text-summary", "html", "lcovonly"],
      reportOnFailure: true,
    },
  },
});
