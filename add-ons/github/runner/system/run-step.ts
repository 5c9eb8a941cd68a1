/** A step with `run`. */

import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import type { GithubStep, RunDefaults } from "#workflows/step-runner/protocol.ts";
import { evaluateString } from "../../expression.ts";
import type { StepScope } from "../scope.ts";
import { scriptFile, shellOf } from "../shells.ts";
import { outsideText } from "../text.ts";
import { evaluateText } from "../trace.ts";
import { scriptOf } from "../values/script.ts";
import { writtenBy } from "../values/written.ts";
import type { Invocation } from "./invocation.ts";
import type { Job } from "./job.ts";
import { findProgram } from "./process.ts";

/** Resolves to the exit code of the script. */
export async function runScript(
  job: Job,
  invocation: Invocation,
  step: GithubStep & RunDefaults,
  scope: StepScope,
): Promise<number> {
  const { workspace, home, temp } = job.directories;
  const cwd = resolve(workspace, evaluateString(step["working-directory"], scope));
  const { PATH } = invocation.environment();
  const shell = shellOf(evaluateText(step.shell, scope), (program) => findProgram(program, PATH, cwd) !== undefined);
  const text = evaluateText(step.run, scope);
  const { source, variables } = scriptOf(text, shell.language);
  const path = `${invocation.directory}/script${shell.extension}`;
  writeFileSync(path, scriptFile(shell, source), { mode: 0o700 });
  invocation.inputs = [
    text,
    ...Object.values(scope.env),
    ...Object.values(variables).map((value) => outsideText(value)),
  ].flat();
  invocation.origin = writtenBy(text, { PWD: cwd, HOME: home, GITHUB_WORKSPACE: workspace, RUNNER_TEMP: temp });
  const args = shell.args.map((arg) => arg.replaceAll("{0}", () => path));
  // Otherwise Python writes to a pipe in blocks, and the log lags behind.
  const env = { ...(shell.language === "python" && { PYTHONUNBUFFERED: "1" }), PWD: cwd, ...variables };
  return (await invocation.exec(shell.program, args, { cwd, env })).code;
}
