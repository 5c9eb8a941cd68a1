import { expect, test } from "vitest";
import { batchArgs, type PlaceholderFlags, placeholderWarning } from "./placeholders.ts";

test.each<[string[], PlaceholderFlags, string]>([
  [["cp", "{}", "out/{#}-{/.}"], {}, "receives {#} and {/.} unchanged"],
  [["echo", "{1}", "{2.}", "{%}", "{= s/a/b/ =}"], {}, "{1} and {2.} and {%} and {= s/a/b/ =}"],
])("%j with %j causes a warning", (args, flags, warning) => {
  expect(placeholderWarning(args, flags)).toContain(warning);
});

test.each<[string[], PlaceholderFlags, string]>([
  [["sh", "-c", 'echo "{}"'], {}, "{} is inside the code of sh -c"],
  [["timeout", "5", "/bin/bash", "-euo", "pipefail", "-lc", "--", "cat {}"], {}, "the code of /bin/bash -lc"],
  [["python3", "-u", "-c", "seen = {}"], {}, "the code of python3 -c"],
  [["node", "-e", "f('@@')"], { replace: "@@" }, "@@ is inside the code of node -e"],
  [["sh", "-c", "cat {.}"], { expand: true }, "{.} is inside"],
])("%j with %j is rejected, because an item would run as code", (args, flags, message) => {
  expect(() => batchArgs(args, flags)).toThrow(message);
});

test.each<[string[], PlaceholderFlags]>([
  [["sh", "-c", `echo "\${1}" \${#} {1..3}`, "sh", "{}"], {}],
  [["sh", "-c", "{}"], {}],
  [["bash", "script.sh", "-c", "in/{}"], {}],
  [["grep", "-cP", "[0-9]{3}\\d{2}", "in/{}"], {}],
  [["echo", "{.}"], { expand: false }],
  [["sh", "-c", "echo {#}"], { expand: true }],
  [["python3", "-c", "seen = {}", "@@"], { replace: "@@" }],
])("%j with %j is accepted without a warning", (args, flags) => {
  expect(() => batchArgs(args, flags)).not.toThrow();
  expect(placeholderWarning(args, flags)).toBeUndefined();
});

test("a command that needs only the whole item starts without a shell", () => {
  expect(batchArgs(["cp", "*", "{1}.bak"], { replace: "*", expand: true })).toEqual(["cp", "{}", "{}.bak"]);
});

test.each<[string[], PlaceholderFlags, string]>([
  [["echo", "{%}"], { expand: true }, "does not support {%}"],
  [["echo", "{2}"], { expand: true }, "does not support {2}"],
  [["echo"], { replace: "" }, "cannot be empty"],
  [["{.}"], { expand: true, file: "a.sh" }, "--file script"],
  [["echo", "x".repeat(8190), "{.}"], { expand: true }, "too long"],
])("unsupported placeholders are rejected (%#)", (args, flags, message) => {
  expect(() => batchArgs(args, flags)).toThrow(message);
});
