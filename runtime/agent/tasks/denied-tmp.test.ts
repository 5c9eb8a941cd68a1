import { expect, test } from "vitest";
import { deniedTmpAdvice } from "./denied-tmp.ts";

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
