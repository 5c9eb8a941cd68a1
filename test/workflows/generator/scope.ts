import type { JobSpec } from "#api/kinds/job.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";

/** Features that not every test environment can run. Long steps outlast the five minutes for cleanup. */
export type Feature = "isolation" | "batch" | "artifacts" | "concurrency" | "longSteps";

/** What all parts of one generated program share. */
export interface GeneratorContext {
  readonly random: RandomStream;
  readonly runtimes: readonly string[];
  readonly groupPrefix: string;
  readonly approvers: boolean;
  /** Returns true with the given probability, unless the feature is disabled. */
  wants(feature: Feature, probability: number): boolean;
  /** Adds an Action to the program, and returns its name. */
  addAction(): string;
  /** Adds a Workflow to the program, and returns its name. */
  addWorkflow(depth: number): string;
  /** The Workflows that return the artifact `result`. */
  readonly returningFile: Set<string>;
}

/** The expressions that are valid at one position in a workflow. */
export interface Scope {
  /** Expressions whose values contain no spaces. */
  readonly values: readonly string[];
  /** Boolean expressions. */
  readonly tests: readonly string[];
}

export const runScope: Scope = {
  values: ["run.attempt", "(run.scheduled-date || 'manual')"],
  tests: ["run.attempt == 1"],
};

export const mergeScopes = (...scopes: readonly Scope[]): Scope => ({
  values: scopes.flatMap(({ values }) => values),
  tests: scopes.flatMap(({ tests }) => tests),
});

export const embed = (expression: string): string => `\${{ ${expression} }}`;

export const generateValue = (random: RandomStream, scope: Scope): string => embed(random.pick(scope.values));

export function generateCondition(random: RandomStream, scope: Scope): string {
  const test = random.pick(scope.tests);
  const status = random.pick([
    "always()",
    "always()",
    "always()",
    "success()",
    "failure()",
    "cancelled()",
    "!cancelled()",
    "failure() || cancelled()",
    "success() || failure()",
    "!failure() && !cancelled()",
  ]);
  return random.pick([status, status, status, status, test, `!(${test})`, `(${status}) && ${test}`]);
}

/** Every level sets the same variable, so that its value shows which level takes precedence. */
export const generateEnv = (random: RandomStream, level: string, scope: Scope) =>
  random.chance(0.2) && { env: { LEVEL: `${level}-${generateValue(random, scope)}` } };

/**
 * Timeouts fall between the durations of steps, which are whole seconds. The longest timeout lets a long step clean up.
 */
export const generateTimeout = (random: RandomStream) =>
  random.pick([
    { timeout: "1500ms" },
    { timeout: "2500ms" },
    { timeout: "6500ms" },
    { "timeout-minutes": 0.075 },
    { timeout: "10m" },
  ]);

/** Generated scripts exit with 1 or 3. */
export function generateRetryPolicy(random: RandomStream, owner: "step" | "job" | "batch") {
  const attempts = random.int(2, 3);
  const { reasons, exitCodes, ...delays } = random.pick<Omit<NonNullable<JobSpec["retry"]>, "attempts">>([
    { backoff: "2s" },
    { backoff: "2s" },
    { backoff: "2s", maxBackoff: "3s" },
    { backoff: "2s", reasons: ["ExitNonZero"] },
    { backoff: "2s", exitCodes: [1] },
    {},
    {},
    {},
    { reasons: ["Timeout"], exitCodes: [3] },
    { reasons: [owner === "job" ? "PodLost" : "AttemptLost"] },
  ]);
  const selection = owner !== "batch" && { ...(reasons && { reasons }), ...(exitCodes && { exitCodes }) };
  return { retry: { attempts, ...delays, ...selection } };
}

export const generateTolerance = (random: RandomStream, scope: Scope) => ({
  "continue-on-error": random.chance(0.7) || embed(random.pick(scope.tests)),
});

/** All members of a group have the same policy, because the policy is part of the group's name. */
export function generateConcurrency({ random, groupPrefix }: GeneratorContext, members: string) {
  const group = `${groupPrefix}-${members}`;
  const policies = {
    queue: { group: `${group}-queue`, queue: "max" },
    cancel: { group: `${group}-cancel`, "cancel-in-progress": true },
    replace: group,
    limit: { group: `${group}-limit`, limit: 2 },
  };
  return { concurrency: policies[random.weighted({ queue: 3, limit: 3, cancel: 1, replace: 1 })] };
}
