import { closeSync, fstatSync, writeSync } from "node:fs";
import { assert, expect, test } from "vitest";
import { temporaryDirectory } from "../../builtin/testing/job.ts";
import { openPipes, type Pipes } from "./pipes.ts";

function open(temporary: string): Pipes {
  const pipes = openPipes({ spare: `${temporary}/spare`, temporary });
  assert(pipes !== undefined);
  return pipes;
}

function close({ ends }: Pipes): void {
  for (const { readEnd, writeEnd } of ends) for (const fd of [readEnd, writeEnd]) closeSync(fd);
}

test("the pipes have ended only when their last writer has closed them, and no output is lost", () => {
  const pipes = open(temporaryDirectory());
  const [stdout = -1, stderr = -1] = pipes.ends.map(({ writeEnd }) => writeEnd);
  const output: string[] = [];
  const read = () => pipes.readToEnd((stream, chunk) => output.push(`${stream} ${chunk}`));
  writeSync(stdout, "a");
  writeSync(stderr, "b");
  closeSync(stdout);
  expect(read()).toBe(false);
  writeSync(stderr, "c");
  closeSync(stderr);
  expect(read()).toBe(true);
  expect(output).toEqual(["stdout a", "stderr b", "stderr c"]);
});

test("released pipes are reused by one program at a time", () => {
  const directory = temporaryDirectory();
  const first = open(directory);
  first.release();
  const allPipes = [first, open(directory), open(directory)];
  const [released, reused, other] = allPipes.map(({ ends }) => ends.map(({ readEnd }) => fstatSync(readEnd).ino));
  for (const pipes of allPipes) close(pipes);
  expect(reused).toEqual(released);
  expect(other).not.toEqual(released);
});
