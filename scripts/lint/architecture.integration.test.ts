import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { adapters, check, layers, performsIo, pointsUpward } from "./architecture.ts";

const cases: Record<string, { file: string; text: string; want: string[] }> = {
  "an import against the layer order is rejected": {
    file: "machines/run/machine.ts",
    text: 'import { x } from "#kube/reconcile.ts";',
    want: ["machines must not import kube (#kube/reconcile.ts)"],
  },
  "siblings do not import each other": {
    file: "controllers/a/b.ts",
    text: 'import type { x } from "#runtime/agent/x.ts";',
    want: ["controllers must not import runtime (#runtime/agent/x.ts)"],
  },
  "krt knows a server only where it starts one": {
    file: "cli/output/table.ts",
    text: 'import { x } from "#apiserver/table/x.ts";',
    want: ["cli must not import apiserver (#apiserver/table/x.ts)"],
  },
  "a front end may not open a watch directly": {
    file: "cli/commands/wait.ts",
    text: "await watchObject(runs, ref, options, deps);",
    want: ["following and waiting belong in sdk/typescript/"],
  },
  "a relative import is followed": {
    file: "api/kinds/run.ts",
    text: 'import { x } from "../../kube/x.ts";',
    want: ["api must not import kube (../../kube/x.ts)"],
  },
  "a pure layer takes no package": {
    file: "machines/run/machine.ts",
    text: 'import x from "yaml";',
    want: ["machines must not import the package yaml"],
  },
  "the clock is a port": {
    file: "controllers/a.ts",
    text: "const now = Date.now();\nconst later = new Date();",
    want: [
      "Date.now accesses the system directly; use Clock.now()",
      "new Date() accesses the system directly; use Clock.now()",
    ],
  },
  "a timer is a port, a method of that name is none": {
    file: "controllers/a.ts",
    text: "setTimeout(f, 1);\nserver.setTimeout(5);\nsetTimeout(seconds: number): void;",
    want: ["setTimeout( accesses the system directly; use Clock.after()"],
  },
  "a client of the network is an adapter's": {
    file: "controllers/a.ts",
    text: 'import { Agent } from "undici";',
    want: ["undici belongs into an adapter; take a port instead (scripts/lint/architecture.ts lists the adapters)"],
  },
  "comments and tests are free": { file: "controllers/a.ts", text: "// Date.now()\n/* Math.random */", want: [] },
  "a test may import anything": { file: "api/a.test.ts", text: 'import "#local/x.ts"; Date.now()', want: [] },
  "an import that follows the layer order passes": {
    file: "kube/reconcile.ts",
    text: 'import { settle } from "#machines/settle.ts";',
    want: [],
  },
};

test.each(Object.entries(cases))("%s", (_, { file, text, want }) => {
  expect(check(file, text).map((finding) => finding.message)).toEqual(want);
});

test("the whole project follows the rules", () => {
  const files = execFileSync("git", ["ls-files", "*.ts"], { encoding: "utf8" }).split("\n").filter(existsSync);
  expect(files.flatMap((file) => check(file, readFileSync(file, "utf8")))).toEqual([]);
});

test("no layer is allowed to import upward", () => {
  const allowed = Object.entries(layers).flatMap(([layer, below]) => below.map((other) => [layer, other] as const));
  expect(allowed.filter(([layer, other]) => pointsUpward(layer, other))).toEqual([]);
});

test.each([
  ["gateway", "add-ons", true],
  ["add-ons", "apiserver", true],
  ["webhook", "controllers", true],
  ["add-ons", "gateway", false],
  ["stores", "files", false],
])("an import from %s to %s points upward: %s", (layer, target, want) => {
  expect(pointsUpward(layer, target)).toBe(want);
});

test("every adapter in the list exists", () => {
  expect(adapters.filter((path) => !existsSync(path))).toEqual([]);
});

test("every listed adapter has side effects, so no pure file is exempt from the rules", () => {
  const filesOf = (path: string) =>
    execFileSync("git", ["ls-files", "--cached", "--others", path], { encoding: "utf8" })
      .split("\n")
      .filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts") && existsSync(file));
  const idle = adapters.filter((path) => !filesOf(path).some((file) => performsIo(readFileSync(file, "utf8"))));
  expect(idle).toEqual([]);
});
