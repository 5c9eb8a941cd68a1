import { globSync, mkdtempSync, readFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { Stryker } from "@stryker-mutator/core";
import { type Equivalent, equivalents } from "./equivalents.ts";
import { excludedMutations, isSource, type MutationSite, mutationSitesOf, sample } from "./sites.ts";

/** The code to mutate, with the tests that cover it. */
const areas = {
  controllers: ["controllers/**/*.test.ts", "test/integration/scheduler*.test.ts"],
  // The agent is tested together with its API server.
  runtime: [
    "runtime/**/*.test.ts",
    "test/integration/{agent*,artifact-sweep,out-of-memory,storage-faults,workspace-use}.test.ts",
  ],
  workflows: ["workflows/**/*.test.ts", "controllers/workflow-run/actions/*.test.ts", "cli/manifests/*.test.ts"],
  webhook: ["webhook/**/*.test.ts"],
  "extension-api": ["extension-api/**/*.test.ts"],
  "add-ons": ["add-ons/**/*.test.ts", "test/integration/agent*.test.ts", "cli/manifests/*.test.ts"],
  sdk: ["{sdk/typescript,cli}/**/*.test.ts", "test/integration/library.test.ts"],
} as const satisfies Readonly<Record<string, readonly string[]>>;
export type Area = keyof typeof areas;
export const areaNames = Object.keys(areas).filter((name): name is Area => name in areas);

export interface AreaResult {
  readonly area: Area;
  readonly faults: number;
  /** Each entry has the location, the original code and the replacement. */
  readonly survivors: readonly string[];
  /** The number of survivors that do not change behaviour. */
  readonly equivalent: number;
}

export interface CodeMutationOptions {
  readonly faults: number;
  readonly seed: number;
  /** A directory for Stryker's results. It tries a fault again only when its code or its tests have changed. */
  readonly resume?: string;
}

/**
 * Samples mutants from the code, applies those in the selected areas one at a time, and runs the tests that cover them.
 */
export async function* testCodeMutants(
  chosen: ReadonlySet<Area>,
  { faults, seed, resume }: CodeMutationOptions,
): AsyncGenerator<AreaResult> {
  const files = areaNames.flatMap((area) => globSync(`${area}/**/*.ts`)).filter(isSource);
  const sites: MutationSite[] = [];
  for (const file of files.sort()) sites.push(...(await mutationSitesOf(file)));
  const drawn = sample(sites, faults, seed);
  for (const area of chosen) {
    const areaSites = drawn.filter(({ file }) => file.startsWith(`${area}/`));
    if (areaSites.length > 0) yield await testArea(area, areaSites, resume);
  }
}

async function testArea(area: Area, sites: readonly MutationSite[], resume: string | undefined): Promise<AreaResult> {
  const results = await new Stryker({
    mutate: sites.map(({ file, range }) => `${file}:${range}`),
    testFiles: [...areas[area]],
    testRunner: "vitest",
    plugins: ["@stryker-mutator/vitest-runner"],
    vitest: { configFile: "scripts/mutation/vitest.config.ts", related: false },
    coverageAnalysis: "perTest",
    // Code that runs only at module load would need a new process for each mutant.
    ignoreStatic: true,
    mutator: { excludedMutations },
    concurrency: availableParallelism(),
    ...(resume !== undefined && { incremental: true, incrementalFile: join(resume, `${area}.json`) }),
    reporters: ["progress-append-only"],
    tempDirName: mkdtempSync(join(tmpdir(), "krt-mutation-")),
    ignorePatterns: ["dist", "test/{cluster,e2e,extended}"],
    disableTypeChecks: false,
    // Stryker would read that file with an API that TypeScript has removed.
    tsconfigFile: "none",
    dryRunTimeoutMinutes: 30,
    timeoutMS: 20_000,
  }).runMutationTest();
  // The results also include earlier runs, which may have used another sample.
  const isDrawn = (fileName: string, line: number) =>
    sites.some(({ file, lines: [first, last] }) => resolve(file) === fileName && first <= line && line <= last);
  const testedMutants = results.filter(
    ({ status, fileName, location }) => status !== "Ignored" && isDrawn(resolve(fileName), location.start.line),
  );
  const missed = testedMutants
    .filter(({ status }) => status === "Survived" || status === "NoCoverage")
    .map(({ fileName, location: { start, end }, replacement }) => {
      const file = relative(process.cwd(), fileName);
      const lines = readFileSync(file, "utf8")
        .split("\n")
        .slice(start.line - 1, end.line);
      return { file, number: start.line, line: lines.join("\n").trim(), replacement: replacement ?? "" };
    });
  const survivors = missed.filter((one) => !equivalents.some((other) => isSame(one, other)));
  return {
    area,
    faults: testedMutants.length,
    survivors: survivors.map(
      ({ file, number, line, replacement }) => `${file}:${number}: ${line}\n    has: ${replacement}`,
    ),
    equivalent: missed.length - survivors.length,
  };
}

type ReportedMutant = Readonly<Record<"file" | "line" | "replacement", string>>;

const isSame = (mutant: ReportedMutant, { file, line, replacements }: Equivalent) =>
  mutant.file === file && mutant.line === line && replacements.includes(mutant.replacement);
