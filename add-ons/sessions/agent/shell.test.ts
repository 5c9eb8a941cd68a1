import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { shellArguments } from "./shell.ts";

function run([program = "", ...args]: readonly string[], env: NodeJS.ProcessEnv = process.env) {
  const { stdout, status } = spawnSync(program, args, { encoding: "utf8", env });
  return { stdout, status };
}

/** A directory to use as PATH, with links to the given programs of this machine. */
function imageWith(programs: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), "shell-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, target] of Object.entries(programs)) symlinkSync(target, join(directory, name));
  return directory;
}

test("a command string can use bash's syntax", () => {
  expect(run(shellArguments("source /dev/null && [[ a == a ]] && echo {1..3}")).stdout).toBe("1 2 3\n");
});

test.each([
  String.raw`echo 'a\tb\nc\\d\0101'`,
  String.raw`echo 'no newline\c'; echo -n x`,
  "set -e; echo $(false; echo reached)",
  "alias greet='echo hello'\ngreet",
  `echo $# "$1"; exit 3`,
  "",
])("%j prints what it prints in sh", (script) => {
  expect(run(shellArguments(script))).toEqual(run(["sh", "-c", script]));
});

test("sh runs the command in an image without bash", () => {
  const PATH = imageWith({ sh: "/bin/sh" });
  expect(run(shellArguments("echo $0"), { PATH })).toEqual({ stdout: "sh\n", status: 0 });
});

test("echo keeps backslashes in an image whose sh keeps them", () => {
  const PATH = imageWith({ sh: "/bin/bash", bash: "/bin/bash" });
  expect(run(shellArguments(String.raw`echo 'a\tb'`), { PATH }).stdout).toBe("a\\tb\n");
});

test("~/.bashrc is not read, although standard input is a socket", () => {
  const HOME = imageWith({});
  writeFileSync(join(HOME, ".bashrc"), "echo welcome");
  expect(run(shellArguments("true"), { HOME, PATH: process.env.PATH }).stdout).toBe("");
});
