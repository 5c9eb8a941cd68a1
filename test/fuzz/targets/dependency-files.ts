import assert from "node:assert/strict";
import fc from "fast-check";
import {
  type DependencyFiles,
  InstallFailedError,
  type Language,
  planInstall,
} from "#runtime/agent/dependencies/plan.ts";
import { mutatedText } from "../mutate.ts";
import { defineTarget } from "../target.ts";

const project = '[project]\nname = "app"\ndependencies = ["a>=1", "b[x] ; os_name == \'posix\'"]\n';
const lock = '[[package]]\nname = "a"\nversion = "1.2"\nresolution-markers = ["x", "y"]\nmarkers = { main = "z" }\n';
const tokens = [
  "\\n",
  "\\r",
  "\\u2028",
  "-e ",
  "--index-url ",
  '"',
  "[",
  "]",
  "{}",
  "null",
  "__proto__",
  "[tool.uv.sources]\n",
];
const text = (example: string) => fc.oneof(fc.constant(example), mutatedText([example], tokens));

export const dependencyFiles = (plan: typeof planInstall = planInstall) =>
  defineTarget<readonly [Language, DependencyFiles]>({
    name: "dependency-files",
    holds:
      "any files give a plan or a short error, and the requirements that the agent writes contain no options of pip",
    outcomes: ["planned", "nothing", "rejected"],
    inputs: fc.oneof(
      fc.tuple(fc.constant("python" as const), fc.record({ "pyproject.toml": text(project), "uv.lock": text(lock) })),
      fc.tuple(
        fc.constant("node" as const),
        fc.record({ "package.json": fc.oneof(text('{"dependencies": {"a": "1"}}'), fc.json()) }),
      ),
    ),
    check([language, files]) {
      try {
        const planned = plan(language, files, "/d");
        if (planned === undefined) return "nothing";
        planned.precondition?.fallbackPlan();
        // These are the line breaks at which pip splits a file.
        const lines = Object.values(planned.write).flatMap((file) => file.split(/[\p{Cc}\p{Zl}\p{Zp}]/u));
        for (const line of lines) assert.doesNotMatch(line, /^\s*-/);
        return "planned";
      } catch (error) {
        if (!(error instanceof InstallFailedError)) throw error;
        assert(error.message.length < 1000, "the message fits in a status");
        return "rejected";
      }
    },
  });
