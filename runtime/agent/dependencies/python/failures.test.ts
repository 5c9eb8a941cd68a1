import { expect, test } from "vitest";
import { diagnose } from "./failures.ts";

const notFound = "ERROR: No matching distribution found for greeting";
const inSubprocess = "note: This error originates from a subprocess, and is likely not a problem with pip.";

test.each([
  ["missing", notFound],
  ["missing", `${notFound}\n${inSubprocess}`],
  [
    "network",
    `NewConnectionError('Failed to establish a new connection: [Errno 111] Connection refused')\n${notFound}`,
  ],
  ["network", "error: Failed to fetch: `https://example.com`\n  Caused by: error sending request for url"],
  ["credentials", "ERROR: HTTP error 403 while getting a.whl\nERROR: 403 Client Error: Forbidden for url"],
  ["version", `LookupError: setuptools-scm was unable to detect version for /project.\n${inSubprocess}`],
  ["build", `error: command 'gcc' failed: No such file or directory\n${inSubprocess}`],
  ["conflict", "ERROR: ResolutionImpossible: for help visit"],
  ["conflict", "No solution found: Because you require a==1 and a==2, your requirements are unsatisfiable."],
  ["missing", "No solution found: Because a was not found in the package registry and you require a, ..."],
  ["lock", "pyproject.toml changed significantly since poetry.lock was last generated."],
  ["python", "ERROR: Package 'app' requires a different Python: 3.11.2 not in '>=3.12'"],
  ["disk", `OSError: [Errno 28] No space left on device\n${inSubprocess}`],
  ["unknown", "Segmentation fault"],
])("the cause is %s for %j", (cause, output) => {
  expect(diagnose(output).cause).toBe(cause);
});

test("an HTTP index that pip ignores is not reported as a missing package", () => {
  const output = [
    "WARNING: The repository located at mirror is not a trusted or secure host and is being ignored.",
    "ERROR: Could not find a version that satisfies the requirement greeting (from versions: none)",
    notFound,
  ];
  expect(diagnose(output.join("\n")).explanation).toContain("PIP_TRUSTED_HOST");
});

test("releases that need another Python are named as a cause", () => {
  const ignored = "ERROR: Ignored the following versions that require a different python version: 6.0";
  expect(diagnose(`${ignored}\n(from versions: none)\n${notFound}`).explanation).toContain("need another Python");
});

test("a failure without a specific remedy quotes the installer", () => {
  expect(diagnose("ERROR: Invalid requirement: 'a b c'").explanation).toBe(`"ERROR: Invalid requirement: 'a b c'"`);
  expect(diagnose(`pg_config not found\n${inSubprocess}`).explanation).toMatch(/^"pg_config not found"; a package/);
});
