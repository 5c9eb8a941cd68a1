/** What a mutation run has found so far, and which test to run next. */
import { basename, dirname } from "node:path";
import type { Mutant } from "./mutants.ts";
import type { TestCase } from "./worker.ts";

/** A test that has passed without a mutant. */
export interface RecordedTest extends TestCase {
  readonly reached: readonly string[];
  readonly seconds: number;
}

export interface Result {
  /** The names of the tests that passed with the mutant. */
  passed: string[];
  failure?: { readonly test: string; readonly message: string };
}

export interface Progress {
  readonly mutants: readonly Mutant[];
  /** The hash of the mutated files. The offsets of the mutants are only valid for this text. */
  readonly sourceHash: string;
  /** The tests of each file. */
  readonly tests: Record<string, readonly RecordedTest[]>;
  readonly results: Record<string, Result>;
}

export const nameOf = ({ file, titles }: TestCase): string => [file, ...titles].join(" > ");

/**
 * Orders tests so that the suites share the time equally, and each suite runs its cheapest tests first. Otherwise,
 * hundreds of similar cheap tests would come before the first simulation. Tests that are in the folder of the mutated
 * file, or are named after its statechart, go first in their suite.
 */
export function schedule(tests: readonly RecordedTest[], mutatedFile: string): RecordedTest[] {
  const folder = dirname(mutatedFile);
  const isRelated = ({ file, titles }: RecordedTest) =>
    Number(dirname(file) === folder || titles[0]?.split(":")[0] === basename(folder));
  const spent = new Map<string, number>();
  return tests
    .toSorted((a, b) => isRelated(b) - isRelated(a) || a.seconds - b.seconds)
    .map((test) => {
      const end = (spent.get(test.suite.name) ?? 0) + test.seconds;
      spent.set(test.suite.name, end);
      return { test, end };
    })
    .sort((a, b) => a.end - b.end)
    .map(({ test }) => test);
}
