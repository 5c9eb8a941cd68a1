/** Gives a command of `krt workflow exec` the variables and the directory of a step, which only the Pod can evaluate. */
import { resolve } from "node:path";
import { variableName } from "#api/runs/environment.ts";
import { errorMessage } from "#util/error-message.ts";
import { shellQuote } from "#util/shell-quote.ts";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { evaluateString } from "../../expression.ts";
import { recordOf } from "../job-state.ts";
import { type EnterRequest, requestVariablePrefix } from "../launch.ts";
import { scopeOf } from "../scope.ts";
import type { Environment } from "../secrets.ts";
import { evaluateMapping } from "../trace.ts";
import { Invocation } from "./invocation.ts";
import { Job } from "./job.ts";
import { restoreShortDirectory } from "./short-directory.ts";

/** Returns commands for `sh`. They do not pass the values as arguments, which other processes could read. */
export function commandsToEnterStep(runEnv: Environment): string {
  const isRequest = (name: string) => name.startsWith(requestVariablePrefix);
  const parts = Object.keys(runEnv).filter(isRequest).sort();
  const { request, directory } = JSON.parse(parts.map((name) => runEnv[name]).join("")) as EnterRequest;
  const inherited = Object.fromEntries(Object.entries(runEnv).filter(([name]) => !isRequest(name)));

  try {
    const job = new Job(request, inherited, () => {});
    const { env, stepDirectory } = evaluateStep(job);
    // A shell cannot set or pass on a variable with any other name.
    const removed = Object.keys(runEnv).filter((name) => !(name in env) && variableName.test(name));
    const changed = Object.entries(env).filter(([name, value]) => value !== runEnv[name] && variableName.test(name));

    return [
      // Without `command`, the shell would exit for a read-only variable, such as UID in bash.
      ...removed.map((name) => `command unset ${name}`),
      ...changed.map(([name, value]) => `command export ${name}=${shellQuote(value)}`),
      `cd ${shellQuote(resolve(job.directories.workspace, directory ?? stepDirectory))} || cd "$GITHUB_WORKSPACE"`,
    ].join("\n");
  } catch (error) {
    // The step has probably failed for the same reason, and the user still needs its files.
    const warning = `krt: could not evaluate the variables of the step: ${errorMessage(error)}`;
    return `printf '%s\\n' ${shellQuote(warning)} >&2`;
  }
}

function evaluateStep(job: Job): { env: Record<string, string>; stepDirectory: string } {
  const { task, defaults } = job.request;
  const { key, step }: { key: string; step: GithubStep } = "step" in task ? task : { key: task.phase, step: {} };
  restoreShortDirectory(job.directories, job.inherited, { detached: true });

  const record = recordOf(job.state, encodeURIComponent(key), step);
  const github = { action: record.action };
  const scope = scopeOf(job, { github, env: evaluateMapping(step.env, "env", scopeOf(job, { github })) });
  const invocation = new Invocation(job, record, () => scope, {
    signal: new AbortController().signal,
    hasTimeout: false,
  });
  const written = step.run === undefined ? undefined : { ...defaults, ...step }["working-directory"];

  return {
    env: invocation.environment(),
    stepDirectory: evaluateString(written, scope),
  };
}
