/** Warnings about the parts of a workflow that kruntimes runs differently than GitHub does. */

import { isObject } from "#util/json.ts";
import { under } from "#workflows/compile/field-error.ts";
import { membersOf } from "#workflows/compile/written-values.ts";
import { builtinInfo } from "#workflows/step-runner/built-in-actions.ts";
import type { GithubStep, Scalar } from "#workflows/step-runner/protocol.ts";
import { expressionsIn, spansOf, wholeExpression } from "../expression.ts";
import { readsUnnamedSecrets } from "../plan/secrets.ts";
import type { StepFacts } from "./actions.ts";
import { type GithubJob, type Problem, warning } from "./model.ts";

const unusedJobKeys = {
  snapshot: ["kruntimes does not create an image of the runner", "Build the image of a Runtime instead."],
  "cancel-timeout-minutes": ["a cancelled job always has five minutes to clean up", "No change is needed."],
} as const;

export function jobWarnings(job: GithubJob, path: string, isIsolated = false): Problem[] {
  const { steps: _, ...head } = job;
  const unused = (value: unknown, at: string, used: readonly string[]) =>
    membersOf(value)
      .filter(([key]) => !used.includes(key))
      .map(([key]) =>
        warning(under(at, key), `${key} has no effect`, "Configure it in the Pod template of the Runtime."),
      );
  const services = membersOf(job.services).flatMap(([id, service]) => {
    const at = under(path, "services", id);
    const advice = "Unless the Runtime isolates its jobs, add --isolated or connect to localhost.";
    const hostName = warning(at, `the service has the host name "${id}" only in an isolated job on Kubernetes`, advice);
    return [
      ...unused(service, at, ["image", "env", "ports", "options"]),
      ...(job.container === undefined || isIsolated ? [] : [hostName]),
    ];
  });
  return [
    ...Object.entries(unusedJobKeys).flatMap(([key, [message, advice]]) =>
      key in job ? [warning(under(path, key), message, advice)] : [],
    ),
    ...unused(job.container, under(path, "container"), ["image", "env"]),
    ...services,
    ...expressionWarnings(head, path),
  ];
}

export function stepWarnings(step: GithubStep, path: string, { blocker }: StepFacts): Problem[] {
  const inputs = builtinInfo(step.uses ?? "")?.warnings(isObject(step.with) ? step.with : {}) ?? [];
  const field = under(path, step.uses === undefined ? "shell" : "uses");
  return [
    ...(blocker === undefined
      ? []
      : [warning(field, `this step fails if it is reached: ${blocker.message}`, blocker.advice)]),
    ...inputs.map(({ input, message }) =>
      warning(under(path, "with", input), message, "Check that the job works without it."),
    ),
    ...expressionWarnings(step, path),
  ];
}

/** Warns about a step that needs a Docker engine, which a Pod does not have. */
export function dockerWarnings({ run, uses = "" }: GithubStep, path: string): Problem[] {
  const runsDocker = /(^|[;&|(])[ \t]*(sudo +)?docker(-compose)? +\w/m.test(String(run ?? ""));
  if (!runsDocker && !/^docker\/(setup-buildx|setup-qemu|build-push|bake)-action@/i.test(uses)) return [];

  const message = "this step needs a Docker engine, which kruntimes does not provide on a cluster";
  const advice = "Use services or container in an isolated job, or set DOCKER_HOST to a remote engine.";
  return [warning(under(path, runsDocker ? "run" : "uses"), message, advice)];
}

export function expressionWarnings(value: { readonly if?: Scalar }, path: string): Problem[] {
  const condition = String(value.if ?? "");
  const isString = spansOf(condition).length > 0 && wholeExpression(condition) === undefined;
  const alwaysTrue =
    "as on GitHub, text or a line break around ${{ }} makes this condition a string, which is always true";
  const unnamed = "a step only receives the secrets that it names, so this expression does not see the others";
  return [
    ...(isString ? [warning(under(path, "if"), alwaysTrue, "Remove ${{ and }}.")] : []),
    ...(expressionsIn(value).some(readsUnnamedSecrets)
      ? [warning(path, unnamed, "Refer to each secret as secrets.NAME.")]
      : []),
  ];
}
