import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import fc from "fast-check";
import { parse } from "yaml";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import { workflowErrors } from "#workflows/compile/workflow.ts";
import { mutatedText } from "../mutate.ts";
import { jsonText, mutatedJson } from "../mutate-json.ts";
import { isValid } from "../schema.ts";
import { defineTarget } from "../target.ts";

const directory = new URL("../../../add-ons/github/fixtures/", import.meta.url);
const examples = readdirSync(directory).map((name) => readFileSync(new URL(name, directory), "utf8"));
const tokens = [
  "${{",
  "}}",
  "${{ insert }}",
  "&a ",
  "*a",
  "<<: ",
  "!!int ",
  "secrets[",
  "fromJSON(",
  ": ~",
  "- ",
  "\u00a0",
  "__proto__",
];

/** The YAML library takes about a second for a file of the maximum size. */
const maxLength = 30_000;

export const githubFiles = (read = importGithub) =>
  defineTarget({
    name: "github-files",
    holds: "any text is quickly rejected with errors, or becomes a Workflow that admission accepts",
    outcomes: ["a Workflow", "errors"],
    inputs: fc
      .oneof(mutatedText(examples, tokens), mutatedJson(examples.map((text) => parse(text))).map(jsonText))
      .filter((text) => text.length < maxLength),
    show: (text) => text,
    sliceRuns: 200,
    check(text) {
      const { specs, findings } = read(text);
      for (const finding of findings)
        assert.doesNotMatch(finding, /is not a function|Cannot read|call stack|\[object/i, finding);
      if (findings.some((finding) => finding.startsWith("error"))) return "errors";

      assert(specs.ci !== undefined && isValid("Workflow", specs.ci), "the schema rejects the Workflow");
      assert.deepEqual(workflowErrors(specs.ci), []);
      return "a Workflow";
    },
  });
