import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { beforeAll, expect, test } from "vitest";
import { instrument, MutantSwitch } from "./instrument.ts";
import { listMutants, type Mutant } from "./mutants.ts";
import { testFiles } from "./suites.ts";

const source = `(function decide(count, list) {
  const log = ["…"];
  if (count > 1 && count < 4) log.push(list?.filter((each) => each !== count).length);
  else { count += 2; }
  switch (count) {
    case 2: return log;
    default: return [log, count++ ?? 0, count];
  }
})`;

let mutants: Mutant[];
beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), "mutants-"));
  writeFileSync(join(directory, "code.ts"), source);
  mutants = await listMutants([join(directory, "code.ts")]);
  rmSync(directory, { recursive: true });
});

function run(code: string, args: string, active?: string) {
  const mutantSwitch = Object.assign(new MutantSwitch(), { active });
  return {
    value: runInNewContext(`JSON.stringify(${code}(${args}))`, { mutantSwitch }),
    reached: mutantSwitch.reached,
  };
}

test.each(["0", "1", "2", "3, [1, 3, 5]", "4, []"])("each switch acts like its mutant for the arguments %s", (args) => {
  const instrumented = instrument(source, mutants);
  const clean = run(instrumented, args);
  expect(clean.value).toBe(run(source, args).value);
  expect(mutants.length).toBeGreaterThan(20);
  for (const { id, start, end, replacement, description } of mutants) {
    const mutated = source.slice(0, start) + replacement + source.slice(end);
    const [expected, actual] = [mutated, instrumented].map((code) => {
      try {
        return run(code, args, id).value;
      } catch {
        return "throws";
      }
    });
    expect(actual, description).toBe(expected);
    if (expected !== clean.value) expect(clean.reached, description).toContain(id);
  }
});

test("a test reaches a mutated comparison only if the result differs", () => {
  const boundary = mutants.filter(({ replacement }) => replacement === "count >= 1");
  expect(["0", "1", "2"].map((args) => run(instrument(source, boundary), args).reached.size)).toEqual([0, 1, 0]);
});

test("every suite still has test files", () => {
  expect(testFiles).not.toThrow();
});
