/**
 * The shapes of the `github` fields of a stored Workflow. The CRD cannot express them, because most values can be
 * expressions.
 */
import { type Static, type TProperties, Type } from "@sinclair/typebox";
import { closed } from "./model.ts";

const Scalar = Type.Union([Type.String(), Type.Number(), Type.Boolean(), Type.Null()]);
export const ConditionForm = Type.Union(Scalar.anyOf, { description: "an expression or a boolean" });
const Scalars = Type.Record(Type.String(), Scalar);
const Mapping = Type.Union([Scalars, Type.String()]);
const optional = <Keys extends TProperties>(keys: Keys, what: string) =>
  Type.Partial(Type.Object(keys), closed(`${what} in the syntax of GitHub Actions`));

const Defaults = optional(
  { run: optional({ shell: Type.String(), "working-directory": Type.String() }, "defaults.run") },
  "defaults",
);
const Concurrency = Type.Union([
  Type.String(),
  Type.Object(
    {
      group: Type.String(),
      "cancel-in-progress": Type.Optional(Scalar),
      queue: Type.Optional(Type.String()),
    },
    closed(),
  ),
]);

export const WorkflowForm = optional(
  { "run-name": Type.String(), env: Mapping, defaults: Defaults, concurrency: Concurrency },
  "the keys of a workflow",
);
export type WorkflowForm = Static<typeof WorkflowForm>;

export const JobForm = optional(
  {
    /** The ID in the workflow file, if it is not valid as the ID of a kruntimes job. */
    id: Type.String(),
    /** The keys of the matrix in the order of the file. The API server sorts the keys of a map. */
    matrixKeys: Type.Array(Type.String()),
    "runs-on": Type.Unknown(),
    container: Type.Unknown(),
    services: Type.Unknown(),
    environment: Type.Union([Scalar, optional({ name: Scalar, url: Scalar }, "an environment")]),
    strategy: Type.Union([
      Type.String(),
      optional({ matrix: Type.Unknown(), "fail-fast": Scalar, "max-parallel": Scalar }, "a strategy"),
    ]),
    concurrency: Concurrency,
    "timeout-minutes": Scalar,
    "continue-on-error": Scalar,
    env: Mapping,
    defaults: Defaults,
    outputs: Scalars,
    with: Scalars,
    secrets: Type.Union([Type.Literal("inherit"), Scalars]),
  },
  "the keys of a job",
);
export type JobForm = Static<typeof JobForm>;

const Step = optional(
  {
    id: Type.String(),
    name: Scalar,
    if: Scalar,
    env: Mapping,
    "continue-on-error": Scalar,
    "timeout-minutes": Scalar,
    run: Scalar,
    shell: Type.String(),
    "working-directory": Type.String(),
    uses: Type.String(),
    with: Mapping,
  },
  "a step",
);

export const StepForm = Type.Object(
  {
    step: Step,
    /** The step's action has a `pre` script. */
    pre: Type.Optional(Type.Boolean()),
    /** The step's action has, or may have, a `post` script. */
    post: Type.Optional(Type.Boolean()),
    /** The step's action can download artifacts. */
    downloads: Type.Optional(Type.Boolean()),
  },
  closed("a map with step and, optionally, pre, post and downloads"),
);
export type StepForm = Static<typeof StepForm>;
