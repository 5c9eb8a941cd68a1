/** A new key of the workflow language has to be generated, or listed here with the reason why it is not. */
import { expect, test } from "vitest";
import { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { propertiesOf } from "#util/json.ts";
import { generateScenario } from "./generator/scenario.ts";
import { actionsOf, runsOf } from "./scenario.ts";

/** Each entry includes the keys below it. */
const notGenerated: Readonly<Record<string, readonly string[]>> = {
  "only selects where the definitions come from": ["WorkflowRun.trial.workflows", "WorkflowRun.trial.actions"],
  "only affects what is displayed": [
    "Workflow.source.commit",
    "Workflow.name",
    "Workflow.run-name",
    "job.name",
    "step.name",
    "input.description",
    "output.description",
    "WorkflowAction.resume.message",
    "WorkflowAction.stop.message",
  ],
  "only affects how one script is executed": [
    "Workflow.defaults",
    "job.defaults",
    "job.resources.limits",
    "job.identity",
    "job.container",
    "job.services",
    "step.shell",
    "step.working-directory",
  ],
  "belongs to GitHub's dialect, which has its own tests": [
    "Workflow.github",
    "WorkflowRun.github",
    "WorkflowRun.caller",
    "job.github",
    "step.github",
  ],
  "has no effect until at least a day after the run has ended, which no scenario reaches": ["step.retention-days"],
  "replaces a generated key when a scenario is played": ["Workflow.source.artifact"],
  "needs a real Git server, which the integration tests have": ["Workflow.source.git.credentialsSecretName"],
  "only matters for a run that a later run has continued, which test/model generates": [
    "WorkflowAction.retry.ignoreContinuation",
    "WorkflowAction.skip.ignoreContinuation",
  ],
  "is another spelling of a generated key or action": ["Workflow.true", "WorkflowRun.shutdown"],
  "only matters for deletions, which test/simulation generates": [
    "Workflow.ttlSecondsAfterFinished",
    "WorkflowRun.ttlSecondsAfterFinished",
    "WorkflowRun.reuse.uid",
    "WorkflowAction.workflowRef.uid",
  ],
};

interface Schema {
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
}

const elementOf = ({ items, additionalProperties, patternProperties = {} }: Schema): Schema | undefined =>
  items ?? (typeof additionalProperties === "object" ? additionalProperties : Object.values(patternProperties)[0]);

/** Jobs, steps, inputs and outputs have the same keys wherever they appear. */
const elementPath = (path: string): string => /\.(job|step|input|output)s$/.exec(path)?.[1] ?? path;

/** Yields each supported key of a schema, and whether one of the values sets it. */
function* keysOf(schema: Schema, path: string, values: readonly unknown[]): Generator<[string, boolean]> {
  const element = elementOf(schema);
  if (element)
    yield* keysOf(
      element,
      elementPath(path),
      values.flatMap((value) => Object.values(propertiesOf(value))),
    );

  for (const [key, property] of Object.entries(schema.properties ?? {})) {
    if (/^not supported/i.test(property.description ?? "")) continue;

    const present = values.flatMap((value) => (key in propertiesOf(value) ? [propertiesOf(value)[key]] : []));
    yield [`${path}.${key}`, present.length > 0];
    yield* keysOf(property, `${path}.${key}`, present);
  }
}

test("every key of the schemas is either generated or listed as not generated", () => {
  const options = { name: "flow", runtimes: ["bash"], approvers: true, sources: true, git: true };
  // Continuations take longer to generate, and have only a few additional keys.
  const scenarios = Array.from({ length: 300 }, (_, seed) =>
    generateScenario(seed, { ...options, continuations: seed < 60 }),
  );
  const runs = scenarios.flatMap((scenario) => runsOf(scenario));
  const programs = runs.map(({ program }) => program);
  const requests = runs
    .flatMap(({ attempts }) => attempts)
    .flatMap((attempt) => {
      const actions = actionsOf(attempt, "flow");
      return [actions.retry(), actions.answer("a", "gate1"), ...(attempt.actions ?? []).map(actions.timed)];
    });
  const keys = [
    ...keysOf(
      WorkflowSpec as Schema,
      "Workflow",
      programs.flatMap(({ workflows }) => Object.values(workflows)),
    ),
    ...keysOf(
      ActionSpec as Schema,
      "Action",
      programs.flatMap(({ actions }) => Object.values(actions)),
    ),
    ...keysOf(
      WorkflowRunSpec as Schema,
      "WorkflowRun",
      programs.map(({ run }) => run),
    ),
    ...keysOf(WorkflowActionSpec as Schema, "WorkflowAction", requests),
  ];
  const generated = new Set(keys.filter(([, isSet]) => isSet).map(([key]) => key));
  const others = [...new Set(keys.map(([key]) => key)).difference(generated)];
  const outermost = others.filter((key) => !others.some((parent) => key.startsWith(`${parent}.`)));
  expect(outermost.sort()).toEqual(Object.values(notGenerated).flat().sort());
});
