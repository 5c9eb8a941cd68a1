/** Runs the workers as real processes, for cases that need control over their pipes or many different handlers. */
import { execFileSync, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { programFiles } from "./program-files.ts";

let cwd = "";
beforeAll(async () => {
  cwd = await mkdtemp(`${tmpdir()}/handlers-`);
  const files = { ...programFiles(cwd, "items.py"), ...programFiles(cwd, "items.mjs") };
  for (const file of Object.entries(files)) await writeFile(...file);
});
afterAll(() => rm(cwd, { recursive: true }));

test.each([
  [
    "items.mjs",
    process.execPath,
    "large.mjs",
    ["large.mjs", "handle"],
    `import { writeFileSync } from "node:fs";
export function handle() { writeFileSync("items.mjs.called", ""); process.stdout._handle.setBlocking(false); return "x".repeat(250000); }`,
  ],
  [
    "items.py",
    "python3",
    "large.py",
    ["large.handle"],
    `import os
def handle(): open("items.py.called", "w").close(); os.set_blocking(1, False); return "x" * 250000`,
  ],
])("%s delivers everything to a slow reader of a non-blocking pipe", async (program, command, file, args, source) => {
  const indexes = Array.from({ length: 20 }, (_, index) => index);
  await writeFile(`${cwd}/${file}`, source);
  await writeFile(`${cwd}/list.items`, indexes.map((index) => `${index} 0\n`).join(""));
  const child = spawn(command, [`${cwd}/${program}`, "#", "list", "", "300000", ...args, cwd], { cwd });
  onTestFinished(() => void child.kill());
  await expect.poll(() => existsSync(`${cwd}/${program}.called`)).toBe(true);
  const printed = (await text(child.stdout)).replace(/x+/g, (all) => String(all.length));
  expect(printed).toBe(`#ready\n${indexes.map((index) => `#${index} v"250000"\n`).join("")}#end\n`);
});

/** Returns the line that a script prints for each handler. */
function outcomes(table: object, command: string, args: readonly string[]) {
  const handlers = Object.keys(table);
  const lines = execFileSync(command, [...args, ...handlers], { cwd, encoding: "utf8" }).split("\n");
  return Object.fromEntries(handlers.map((handler, at) => [handler, lines[at]]));
}

test("a Python parameter keeps its default unless it asks for the context", async () => {
  const table = {
    "lambda: 1": "1",
    "lambda context: context": "event",
    "lambda row, anything: anything": "context",
    "lambda row, dry_run=False: dry_run": "False",
    "lambda row, size=5, *rest: size": "5",
    "lambda row, _ctx={}: _ctx": "context",
    "lambda row, context=None: context": "context",
    "lambda row, limit=None: limit": "context, warned",
    "lambda row, *, limit=None: limit": "None",
    "lambda row, *, context: context": "context",
    "lambda row, limit=None, context=None: f'{limit} {context}'": "None context",
    "lambda *args: args[-1]": "context, warned",
    "functools.wraps(lambda row, dry_run=False: 0)(lambda *args: args[-1])": "event",
    "functools.partial(lambda row, context: context, context='mine')": "mine",
  };
  await writeFile(
    `${cwd}/table.py`,
    "import functools, sys\ndef __getattr__(name): return eval(sys.argv[int(name)]) if name.isdigit() else None",
  );
  const script = `import os, sys, kruntimes_handler as k
for at in range(1, len(sys.argv)):
  handler = k.Handler(f"table.{at}", os.getcwd(), k.EventLoop())
  print(handler.call("event", "context"), ", warned" if handler.warning else "", sep="")`;
  expect(outcomes(table, "python3", ["-c", script])).toEqual(table);
});

test("a JavaScript parameter keeps its default unless it asks for the context", async () => {
  const table = {
    "(row, anything) => anything": "context",
    "(row, dryRun = false) => dryRun": "false",
    "async function ({ a = ',)', b } /* one, two */, size = Math.max(1, 5)) { return size; }": "5",
    "(row = {}, context = {}) => context": "context",
    "(row, { length } = {}) => length": "7",
    "(...args) => args[1]": "context",
    "(row, options = {}) => options": "context, warned",
    "row => (row, row = null)": "null",
  };
  await writeFile(`${cwd}/table.mjs`, `export default [${Object.keys(table)}];`);
  const script = `import { load } from "./handler.mjs";
for (const at of process.argv.slice(1).keys()) {
  const { handler, warning } = await load(".", "table.mjs", at);
  console.log(await handler("event", "context") + (warning ? ", warned" : ""));
}`;
  expect(outcomes(table, process.execPath, ["--input-type=module", "-e", script])).toEqual(table);
});
