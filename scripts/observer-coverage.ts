/**
 * Runs the generated tests of each lifecycle with Vitest's coverage, and fails unless they execute every branch of the
 * observers and their helpers. See docs/development/statecharts.md.
 */
import { spawnSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { job } from "#test/model/observer-coverage/job.ts";
import { type MeasuredLifecycle, sharedBoundaries } from "#test/model/observer-coverage/lifecycle.ts";
import { persistentWorkspace } from "#test/model/observer-coverage/persistent-workspace.ts";
import { run } from "#test/model/observer-coverage/run.ts";
import { workflowAction } from "#test/model/observer-coverage/workflow-action.ts";
import { branchesOf, type FileCoverage } from "./observer-coverage/branches.ts";
import { boundaryProblems, branchProblems, titleProblems } from "./observer-coverage/problems.ts";
import { scopeOf } from "./observer-coverage/scope.ts";
import { SourceTree } from "./statecharts-diff/source-tree.ts";

const lifecycles: Readonly<Record<string, MeasuredLifecycle>> = {
  "persistent-workspace": persistentWorkspace,
  run,
  "workflow-action": workflowAction,
  job,
};

interface Measurement {
  readonly hasPassed: boolean;
  readonly titles: readonly string[];
  /** By absolute path. */
  readonly coverage: Readonly<Record<string, FileCoverage>>;
}

const testsOf = (name: string): string[] => globSync(`test/model/situations/${name}*.test.ts`);

function measure(name: string, files: readonly string[]): Measurement {
  const directory = mkdtempSync(join(tmpdir(), "kruntimes-observers-"));
  const read = (file: string) => JSON.parse(readFileSync(join(directory, file), "utf8"));
  const options = [
    "--project=integration:observers",
    "--maxWorkers=1",
    "--reporter=default",
    "--reporter=json",
    `--outputFile.json=${directory}/tests.json`,
    "--coverage.enabled",
    "--coverage.reporter=json",
    `--coverage.reportsDirectory=${directory}/coverage`,
    ...files.map((file) => `--coverage.include=${file}`),
  ];

  try {
    const { status } = spawnSync(
      process.execPath,
      ["node_modules/vitest/vitest.mjs", "run", ...testsOf(name), ...options],
      {
        stdio: "inherit",
        // V8 counts no branches in a function that it loads from the cache.
        env: { ...process.env, NODE_DISABLE_COMPILE_CACHE: "1" },
      },
    );
    const results: { assertionResults: { title: string }[] }[] = read("tests.json").testResults;
    return {
      hasPassed: status === 0,
      titles: results.flatMap(({ assertionResults }) => assertionResults.map(({ title }) => title)),
      coverage: read("coverage/coverage-final.json"),
    };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function check(tree: SourceTree, name: string, lifecycle: MeasuredLifecycle, isScopeOnly: boolean): boolean {
  const boundaries = Object.keys({ ...lifecycle.boundaries, ...sharedBoundaries });
  const scope = scopeOf(tree, lifecycle.statecharts, lifecycle.roots, boundaries);
  const byFile = Map.groupBy(scope.declarations, ({ file }) => file);
  const files = [...byFile.keys()].sort();
  if (isScopeOnly) {
    for (const file of files)
      console.log(
        `${file}: ${byFile
          .get(file)
          ?.map((each) => each.name)
          .join(", ")}`,
      );
    return true;
  }

  const { hasPassed, titles, coverage } = measure(name, files);
  const branches = [...byFile].flatMap(([file, declarations]) => {
    const source = tree.files.get(file) ?? "";
    const measured = coverage[join(process.cwd(), file)];
    if (measured === undefined || /\b(v8|c8|istanbul|node:coverage) ignore\b/.test(source))
      throw new Error(`${file} is excluded from coverage; list it in test/model/observer-coverage/${name}.ts instead`);
    return branchesOf(source, declarations, measured);
  });

  const problems = [
    ...branchProblems(branches, lifecycle.impossible),
    ...boundaryProblems(scope, lifecycle.boundaries),
    ...titleProblems(titles),
    ...(hasPassed ? [] : ["a test failed, so the coverage is incomplete"]),
  ];
  const executed = branches.filter(({ isExecuted }) => isExecuted).length;
  for (const problem of problems) console.log(problem);
  console.log(
    `${name}: the generated tests executed ${executed} of ${branches.length} branches in ${files.length} files`,
  );
  if (problems.length > 0)
    console.log(`${name}: FAILED. Add situations, or edit test/model/observer-coverage/${name}.ts.`);
  return problems.length === 0;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { scope: { type: "boolean", default: false } },
});
const selected = Object.entries(lifecycles).filter(([name]) => positionals.length === 0 || positionals.includes(name));
const unknown = positionals.find((name) => !Object.hasOwn(lifecycles, name));

if (unknown !== undefined) {
  console.error(`Unknown lifecycle "${unknown}". Choose from: ${Object.keys(lifecycles).join(", ")}.`);
  process.exitCode = 2;
} else {
  const tree = SourceTree.read(process.cwd());
  const results = selected.map(([name, lifecycle]) => check(tree, name, lifecycle, values.scope));
  process.exitCode = results.includes(false) ? 1 : 0;
}
