import { expect, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import type { NewMeta } from "#api/meta.ts";
import { deniedTmpAdvice, deniesTmp } from "./denied-tmp.ts";

const step = { ownerReferences: [{ apiVersion: "kruntimes.io/v1alpha1", kind: "WorkflowRun", name: "w", uid: "w" }] };
const shared = { workspace: { name: "build" }, mode: { task: { shared: {} } } };

test.each<[string, Partial<NewMeta>, Partial<RunSpec>, boolean]>([
  ["a task", {}, {}, true],
  ["a step", { ...step, annotations: { [annotations.denyTmp]: "true" } }, shared, true],
  ["a step of 0.6.0", step, shared, false],
  ["a task that shares a workspace", {}, shared, true],
  ["a chunk", step, {}, true],
  ["a session", {}, { mode: { session: {} } }, true],
  ["a session with an owner in a job's workspace", step, { ...shared, mode: { session: { shared: {} } } }, true],
  ["a replica of a function", step, { mode: { function: { handler: "main.handle" } } }, true],
])("whether %s is denied /tmp on a shared Pod", (_, metadata, spec, isDenied) => {
  const run = { metadata: { name: "a", namespace: "n", uid: "u", ...metadata }, spec: { runtime: "bash", ...spec } };
  expect(deniesTmp({ protectsTmp: true }, run)).toBe(isDenied);
  expect(deniesTmp({ protectsTmp: false }, run)).toBe(false);
});

test.each([
  "export.sh: line 2: /tmp/orders: Permission denied",
  "PermissionError: [Errno 13] Permission denied: '/tmp/orders'",
  "Error: EACCES: permission denied, open '/tmp/orders'",
  "java.nio.file.AccessDeniedException: /tmp/orders",
  "tmpfile: Permission denied",
  "(EE) Could not create lock file in /tmp/.tX99-lock",
])("a denied file in /tmp gets advice: %s", (line) => {
  expect(deniedTmpAdvice(`starting\n${line}\nmake: *** Error 1`)).toContain("$TMPDIR");
});

test.each([
  "cat: /tmp/orders: No such file or directory",
  "touch: /workspace/.kruntimes/tmp/0a/tmp/orders: Permission denied",
  "bash: /tmp/krt-a1b2c3/tmp/run.sh: Permission denied",
  "cleaning /tmp\nssh: Permission denied (publickey)",
])("another failure gets no advice: %s", (output) => {
  expect(deniedTmpAdvice(output)).toBeUndefined();
});
