/** The tests whose cases are generated. Tests of handwritten examples do not count. */
import { globSync } from "node:fs";

export interface Suite {
  readonly name: string;
  readonly files: string;
  /** The tests in each `describe` depend on each other, so they run together. */
  readonly isGrouped?: true;
}

const suites: readonly Suite[] = [
  { name: "paths", files: "test/**/model/{paths,properties}.test.ts", isGrouped: true },
  { name: "situations", files: "test/**/model/situations/{work,job,step,concurrency,persistent}*.test.ts" },
  { name: "properties", files: "controllers/{workflow-*,persistent-workspace}/**/*.property*.test.ts" },
  { name: "components", files: "test/**/model/components*.test.ts" },
  { name: "interleavings", files: "test/**/interleavings/interleavings*.test.ts" },
  { name: "workflows", files: "scripts/mutation/decisions/workflow-seeds.ts" },
  { name: "simulation", files: "scripts/mutation/decisions/simulation-seeds.ts" },
];

/** The statecharts of other controllers, and a test that only sums up the tests before it. */
export const skippedTitles = /^(run|attempt|session.*|function|batch|the real components reached .*)$/;

export interface TestFile {
  readonly suite: Suite;
  readonly file: string;
}

export function testFiles(): TestFile[] {
  return suites.flatMap((suite) => {
    const files = globSync(suite.files).sort();
    if (files.length === 0) throw new Error(`no test file matches ${suite.files}; update ${import.meta.filename}`);
    return files.map((file) => ({ suite, file }));
  });
}
