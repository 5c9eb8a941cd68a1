import { type Static, type TProperties, type TSchema, Type } from "@sinclair/typebox";
import { workflowInputTypes } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { Described } from "#api/schema/kind.ts";
import { duplicate, invalid } from "#api/validation/rule.ts";
import { isObject } from "#util/json.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { listed, membersOf } from "../compile/written-values.ts";
import { closed, hasForm } from "./model.ts";

const oneOf = <const Word extends string>(...words: Word[]) =>
  Type.Unsafe<Word>(Type.String({ pattern: `^(${words.join("|")})$` }));
const count = Type.Integer({ minimum: 0 });
const text = Type.String({ maxLength: 8192 });
const mapOf = <Of extends TSchema>(of: Of) => Type.Record(Type.String(), of, { maxProperties: 64 });
const optional = <Keys extends TProperties>(keys: Keys, advice = "") => Type.Partial(Type.Object(keys), closed(advice));

/** `cron` and `timezone` come from GitHub, and the other fields from CronJob. */
const Schedule = Type.Object(
  {
    cron: Type.String({
      description: 'Cron expression with five fields, such as `"0 9 * * MON-FRI"`, or a macro such as `"@daily"`.',
      maxLength: 256,
    }),
    ...optional({
      timeZone: Described(text, "Time zone of the cron expression, such as `Europe/Berlin`. Defaults to UTC."),
      timezone: Described(text, "Alias for `timeZone`, as GitHub spells it."),
      startingDeadlineSeconds: Type.Integer({
        description: "Number of seconds after the scheduled time in which a late run can still start.",
        minimum: 1,
      }),
      concurrencyPolicy: Described(
        oneOf("Allow", "Forbid", "Replace"),
        "What happens if the entry's previous run is still active. `Allow` starts another run, `Forbid` waits, and `Replace` stops the previous run.",
      ),
      suspend: Type.Boolean({ description: "If true, the entry starts no runs." }),
      successfulJobsHistoryLimit: Described(count, "Number of successful runs of the entry to keep."),
      failedJobsHistoryLimit: Described(count, "Number of failed runs of the entry to keep."),
      inputs: Described(
        mapOf(Type.Unknown()),
        "Inputs of the runs, by name. A value can use `run.scheduled-time` or `run.scheduled-date`.",
      ),
    }).properties,
  },
  closed(),
);
export type Schedule = Static<typeof Schedule>;

const WebhookTrigger = optional({
  if: Type.Union([text, Type.Boolean()], {
    description: "Condition under which a delivery starts a run. It can read `body` and `headers`.",
  }),
  inputs: Described(
    mapOf(Type.Union([text, Type.Number(), Type.Boolean()])),
    "Inputs of the run, by name. Expressions can read `body` and `headers`. A missing field selects the input's default.",
  ),
  key: Described(
    text,
    "Identifies an event, so that a repeated delivery starts no second run. Without a key or an ID from the sender, each delivery starts a run. Expressions can read `body`, and the `headers` that a token or the signature covers.",
  ),
  duplicateWindow: Described(
    text,
    "Minimum time for which duplicates are recognized, from `1m` to `720h`. Defaults to `24h`.",
  ),
});
export type WebhookTrigger = Static<typeof WebhookTrigger>;

const inputs = mapOf(
  optional({
    type: oneOf(...workflowInputTypes),
    required: Type.Boolean(),
    default: Type.Unknown(),
    options: Type.Array(text, { maxItems: 64 }),
    description: text,
  }),
);
const outputs = mapOf(optional({ value: text, from: text, description: text }));

export const On = optional(
  {
    schedule: Type.Array(Schedule, { description: "Times at which the Workflow starts a run.", maxItems: 16 }),
    webhook: Described(WebhookTrigger, "Starts a run for each HTTP request that is delivered to the Workflow."),
    workflow_dispatch: Described(
      optional({ inputs }),
      "GitHub's way to declare inputs. They are merged with `spec.inputs`.",
    ),
    workflow_call: Described(
      optional({ inputs, outputs }),
      "GitHub's way to declare inputs and outputs. They are merged with `spec.inputs` and `spec.outputs`.",
    ),
  },
  "schedule, webhook, workflow_dispatch or workflow_call, as described in the workflows guide. For any other event, create a WorkflowRun",
);

type Spec = Pick<WorkflowSpec, "on" | "true" | "inputs" | "outputs">;

/** Normalizes `on`, and merges it with the top-level inputs and outputs. */
export function plainTriggers(spec: Spec, path = "spec", errors: FieldError[] = []) {
  const written = spec.on ?? spec.true;
  const at = under(path, "on");
  if (spec.on !== undefined && spec.true !== undefined)
    errors.push(
      duplicate(
        at,
        "the workflow has both the key on and the key true (YAML 1.1 reads an unquoted on as true)",
        "Remove the key true.",
      ),
    );

  const events = isObject(written) ? membersOf(written) : listed(written).map((event) => [event, null] as const);
  const map = Object.fromEntries(events.map(([event, value]) => [event, value ?? {}]));
  const on: Static<typeof On> = hasForm(On, map, { path: at, errors }) ? map : {};
  // krt also reads files that have not been validated, in which an output can be null.
  const declared = Object.entries({ ...on.workflow_call?.outputs, ...spec.outputs }).filter(([, output]) => output);
  for (const [name, { value, from }] of declared) {
    if ((value === undefined) !== (from === undefined)) continue;

    const advice = "Use value to return a string, or from to return an artifact.";
    errors.push(invalid(under(path, "outputs", name), "exactly one of value and from must be set", advice));
  }

  return {
    schedule: on.schedule ?? [],
    webhook: on.webhook,
    inputs: { ...on.workflow_call?.inputs, ...on.workflow_dispatch?.inputs, ...spec.inputs },
    outputs: Object.fromEntries(
      declared.flatMap(([name, { value }]) => (value === undefined ? [] : [[name, { value }] as const])),
    ),
    artifactOutputs: new Map(
      declared.flatMap(([name, { from }]) => (from === undefined ? [] : [[name, from] as const])),
    ),
  };
}

/** Returns a trigger that starts runs without the permissions of the Workflow's author, if the Workflow has one. */
export function automaticTrigger(spec: Spec): "schedule" | "webhook" | undefined {
  const { schedule, webhook } = plainTriggers(spec);
  return schedule.length > 0 ? "schedule" : webhook && "webhook";
}
