import { type Static, type TProperties, Type } from "@sinclair/typebox";
import { maxRetentionDays } from "../artifacts/retention.ts";
import { maxInlineItemsBytes, maxItems, maxParallelism } from "../batches/limits.ts";
import { maxIdentityLength } from "../kubernetes/identity.ts";
import { AnyValue, AtomicList, Duration, Enum, MapOf, Opaque, WorkingPath } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { retryReasons } from "../status/reasons.ts";
import { itemSettings } from "./chunk.ts";
import { Limits } from "./limits.ts";
import { IdentityRequest } from "./program-identity.ts";
import { backoffFields, ExitCodes } from "./retry.ts";
import { JobSource } from "./workflow-source.ts";

/** The pattern for job IDs and step names. */
export const identifierPattern = patterns.identifier;

/** An unsupported GitHub Actions key. It is declared so that it survives pruning and admission can reject it. */
const foreign = () =>
  Type.Optional(AnyValue({ description: "Not supported. An object that sets this field is rejected." }));

/**
 * The API server would drop an empty key, and with it a restriction. This option keeps the key, so that the compiler
 * can reject it.
 */
const keptIfEmpty = { nullable: true };

const Identities = (description: string) =>
  Type.Optional(
    AtomicList(Type.String({ minLength: 1, maxLength: maxIdentityLength }), {
      description,
      minItems: 1,
      maxItems: 32,
      ...keptIfEmpty,
    }),
  );

const Approvers = Type.Object(
  {
    users: Identities("Kubernetes users who may approve the gate. Cannot contain expressions."),
    groups: Identities("Kubernetes groups whose members may approve the gate. Cannot contain expressions."),
    excludeSubmitter: Type.Optional(
      Type.Boolean({
        description:
          "If true, the user who submitted the top-level run or a run that it reuses cannot approve the gate. Neither can a user who changed an input with a Retry, or supplied an output with a Skip.",
        ...keptIfEmpty,
      }),
    ),
  },
  {
    description: "Restricts who may approve the gate. One approval opens it, and it never opens automatically.",
    ...keptIfEmpty,
  },
);
export type Approvers = Static<typeof Approvers>;

const Expression = (description: string, maxLength = 8192) => Type.String({ description, maxLength });
/** Values can be numbers and booleans, so that `PORT: 8080` works. */
const Env = () =>
  Type.Optional(
    MapOf(AnyValue(), {
      description:
        "Environment variables. Each value can be a string, a number or a boolean. To read a Secret or ConfigMap that the Runtime lists, use `{valueFrom: ...}` with a `secretKeyRef` or a `configMapKeyRef`, as in a Run.",
      maxProperties: 256,
    }),
  );
/** Accepts any value, because `if: false` is not a string. */
const Condition = () =>
  Type.Optional(
    AnyValue({ description: "Condition under which the job or step runs, as an expression or a boolean." }),
  );
const With = () =>
  Type.Optional(
    MapOf(AnyValue(), {
      description:
        "Inputs to pass to the Action or Workflow in `uses`. Pass an artifact to a Workflow as `{from: REFERENCE}`.",
      maxProperties: 64,
    }),
  );

const Retry = () =>
  Type.Optional(
    Type.Object(
      {
        attempts: Type.Integer({
          description: "Maximum number of attempts, including the first.",
          minimum: 1,
          maximum: 100,
        }),
        ...backoffFields(),
        reasons: Type.Optional(
          AtomicList(Enum(retryReasons), {
            description:
              "Failure reasons to retry. `PodLost` is valid only on a job. Without `reasons` and `exitCodes`, all retryable failures are retried.",
            minItems: 1,
            maxItems: 32,
          }),
        ),
        exitCodes: ExitCodes("reasons"),
      },
      { description: "How to retry after a failure." },
    ),
  );

const Minutes = () =>
  Type.Optional(
    Type.Number({
      description: "Timeout in minutes. This is an alternative to `timeout`.",
      minimum: 0,
      maximum: 525600,
    }),
  );
const Directory = () =>
  Type.Optional(
    Expression("Directory in which scripts run, relative to the job's directory. Can contain expressions.", 1024),
  );
const Shell = () => Type.Optional(Type.String({ description: "Shell that executes the `run` script.", maxLength: 63 }));

export const Defaults = () =>
  Type.Optional(
    Type.Object(
      {
        run: Type.Object(
          { shell: Shell(), "working-directory": Directory() },
          { description: "Default settings for steps that have `run`." },
        ),
      },
      { description: "Default settings, which individual steps can override." },
    ),
  );

export const Concurrency = () =>
  Type.Optional(
    AnyValue({
      description:
        "Concurrency group, in which one run or job is in progress at a time, or up to `limit`. Specify the group's name, or `{group, limit, cancel-in-progress, queue}`. `limit` is an integer from 1 to 1,000, or an expression that is evaluated when the run or job joins the group. A GitHub workflow file cannot set `limit`.",
    }),
  );

export const StepSpec = Type.Object(
  {
    id: Type.Optional(
      Type.String({
        description: "Identifier of the step, unique within its job.",
        maxLength: 63,
        pattern: identifierPattern,
      }),
    ),
    name: Type.Optional(
      Expression("Name of the step. If `id` is not set, the identifier is this name without its spaces.", 256),
    ),
    if: Condition(),
    env: Env(),
    timeout: Type.Optional(Duration("Maximum duration of the step.")),
    "continue-on-error": Type.Optional(
      AnyValue({ description: "If true, a failure of this step does not fail the job." }),
    ),
    retry: Retry(),
    artifacts: Type.Optional(
      AtomicList(
        Type.Object({
          from: Type.String({
            description:
              "Artifact to download, as `jobs.JOB.artifacts.NAME`, where JOB is listed in `needs`. Use `jobs.JOB.artifacts` to download all artifacts of that job, or `inputs.NAME` for an artifact input. Use `jobs.JOB.instances.*.artifacts.NAME` to download from every instance of a matrix, into numbered directories. NAME can contain expressions.",
            maxLength: 512,
            pattern: patterns.artifactSource,
          }),
          pattern: Type.Optional(
            Type.String({
              description:
                "Downloads only the artifacts whose names match this pattern, when `from` ends with `.artifacts`. `*` matches any string, and `?` matches one character.",
              minLength: 1,
              maxLength: 512,
            }),
          ),
          path: WorkingPath(
            "Destination path, relative to the job's directory, even if the step sets `working-directory`. If you download several artifacts, this is the destination directory.",
          ),
        }),
        { description: "Artifacts of earlier jobs to download before the step starts.", maxItems: 32 },
      ),
    ),
    run: Type.Optional(Type.String({ description: "Script to run.", minLength: 1, maxLength: 262144 })),
    shell: Shell(),
    "working-directory": Directory(),
    "retention-days": Type.Optional(
      Type.Integer({
        description:
          "Number of days for which the script's artifacts are kept after the run has finished. Defaults to the `artifactRetention` of the Runtime's store.",
        minimum: 1,
        maximum: maxRetentionDays,
      }),
    ),
    // Validated by admission, which can suggest a replacement for a GitHub action.
    uses: Type.Optional(Type.String({ description: "Name of the Action to run.", minLength: 1, maxLength: 253 })),
    with: With(),
    suspend: Type.Optional(
      Type.Object(
        {
          approvers: Type.Optional(Approvers),
          duration: Type.Optional(
            Duration(
              "How long the gate waits. It then opens if it has only a `duration`, or if it has no `approvers` and its `outputs` have a default answer. Any other gate fails.",
            ),
          ),
          message: Type.Optional(Type.String({ description: "The question that the gate asks.", maxLength: 1024 })),
          outputs: Type.Optional(
            MapOf(
              Type.Object({
                default: Type.Optional(
                  Type.String({
                    description: "Value to use if the Resume action does not supply one.",
                    maxLength: 8192,
                  }),
                ),
                description: Type.Optional(
                  Type.String({ description: "Human-readable description of the output.", maxLength: 1024 }),
                ),
                options: Type.Optional(
                  AtomicList(Type.String({ maxLength: 8192 }), {
                    description: "Values that are allowed for the output.",
                    maxItems: 64,
                  }),
                ),
              }),
              {
                description: "Outputs of the gate, by name. A Resume action supplies their values.",
                maxProperties: 64,
              },
            ),
          ),
        },
        { description: "Makes the step a gate, which pauses the job until it is resumed." },
      ),
    ),
    "timeout-minutes": Minutes(),
    github: Type.Optional(
      Opaque({ description: "The step as it is written in a GitHub workflow. Requires `spec.github`." }),
    ),
  },
  {
    "x-kubernetes-validations": [
      {
        rule: "(has(self.run) ? 1 : 0) + (has(self.uses) ? 1 : 0) + (has(self.suspend) ? 1 : 0) + (has(self.github) ? 1 : 0) == 1",
        message: "exactly one of run, uses and suspend must be set",
      },
    ],
  },
);
export type StepSpec = Static<typeof StepSpec>;

const JobBatch = Type.Object(
  {
    run: Type.String({
      description:
        "Script to run for each item, which is its first argument. A shell script stops at the first failed command. The script cannot contain expressions.",
      minLength: 1,
      maxLength: 65536,
    }),
    items: Type.Optional(
      Expression(
        "The items, one per line or as a JSON array. Blank lines are skipped. Can contain expressions.",
        maxInlineItemsBytes,
      ),
    ),
    itemsFrom: Type.Optional(
      Type.String({
        description:
          "Artifact that has the items, as `inputs.NAME` or `jobs.JOB.artifacts.NAME`, where JOB is listed in `needs`. A file is read like `items`. In a directory, each file is an item.",
        maxLength: 512,
      }),
    ),
    "allow-empty": Type.Optional(
      Type.Boolean({
        description: "If true, a list without items succeeds instead of failing the job. Defaults to false.",
      }),
    ),
    artifacts: Type.Optional(
      Type.Boolean({
        description:
          "If true, each item runs in a separate working directory, and the job has two artifacts: `results.jsonl` has the result of each item, and `files` has the files that the successful items created or changed.",
      }),
    ),
    completions: Type.Optional(
      Type.Integer({ description: "Number of indexes to use as the items.", minimum: 1, maximum: maxItems }),
    ),
    parallelism: Type.Optional(
      Type.Integer({
        description: "Maximum number of items that run at the same time.",
        minimum: 1,
        maximum: maxParallelism,
      }),
    ),
    itemTimeout: itemSettings.itemTimeout,
    backoffLimitPerIndex: itemSettings.backoffLimitPerIndex,
    maxFailedIndexes: Type.Optional(
      Type.Integer({
        description: "The job stops when more than this number of items have failed.",
        minimum: 0,
        maximum: maxItems,
      }),
    ),
  },
  {
    description: "Runs this job as a Batch, which executes one script for each of many items.",
    "x-kubernetes-validations": [
      {
        rule: "has(self.itemsFrom) ? !has(self.items) && !has(self.completions) : has(self.items) != has(self.completions)",
        message: "exactly one of items, itemsFrom and completions must be set",
      },
    ],
  },
);
export type JobBatch = Static<typeof JobBatch>;

export const JobSpec = Type.Object(
  {
    "runs-on": Type.Optional(
      Type.String({
        description: "Name of the Runtime that runs the steps. Can contain expressions.",
        minLength: 1,
        maxLength: 1024,
      }),
    ),
    needs: Type.Optional(
      Type.Unsafe<string | string[]>(
        AnyValue({
          description: "Jobs that must succeed before this job starts, as a single job ID or a list of IDs.",
        }),
      ),
    ),
    undoes: Type.Optional(
      Type.Unsafe<string | string[]>(
        AnyValue({
          description:
            "Dependencies whose work this job reverses, as a single job ID or a list of IDs. A Retry or a Skip repeats them if their work is needed again. An empty list specifies that the job reverses nothing.",
        }),
      ),
    ),
    if: Condition(),
    env: Env(),
    outputs: Type.Optional(
      MapOf(Expression("Expression that computes the output from the job's steps."), {
        description: "Outputs of the job, by name. Jobs that list this job in `needs` can read them.",
        maxProperties: 64,
      }),
    ),
    timeout: Type.Optional(
      Duration("Maximum duration of the job. Waiting behind other work before the first step does not count."),
    ),
    "continue-on-error": Type.Optional(
      AnyValue({ description: "If true, a failure of this job does not fail the WorkflowRun." }),
    ),
    strategy: Type.Optional(
      Type.Object(
        {
          matrix: Type.Optional(
            AnyValue({
              description:
                "Variables and their values. The job runs one instance for each combination. `include` and `exclude` compare values as `==` does, so `18` matches `'18'`, and `linux` matches `Linux`.",
            }),
          ),
          "max-parallel": Type.Optional(
            Type.Integer({ description: "Maximum number of instances that run at the same time.", minimum: 1 }),
          ),
          "allow-empty": Type.Optional(
            Type.Boolean({
              description:
                "If true, a matrix without combinations succeeds instead of failing the job. Defaults to false.",
            }),
          ),
          "fail-fast": Type.Optional(
            Type.Boolean({
              description: "If true, the other instances are cancelled when one fails. Defaults to true.",
            }),
          ),
        },
        { description: "Runs several instances of the job with different values." },
      ),
    ),
    resources: Type.Optional(
      Type.Object(
        {
          requests: Type.Optional(
            MapOf(AnyValue(), {
              description:
                "Resources that the job needs, such as `memory: 2.5Gi`. The job waits until a shared Pod has them free. In an isolated job, they size the Pod, up to the Runtime's `isolatedPods.maxResources`. Values can contain expressions.",
              maxProperties: 8,
            }),
          ),
          limits: Type.Optional(
            Limits(
              "Limits above which a step fails. They include the files and background processes of earlier steps.",
            ),
          ),
        },
        { description: "Resources that the job reserves, and limits on what it can use." },
      ),
    ),
    source: Type.Optional(JobSource),
    identity: Type.Optional(IdentityRequest),
    isolation: Type.Optional(
      Enum(["Pod", "None"], {
        description:
          "With `Pod`, the steps run in an isolated Pod, which is deleted when the job ends. With `None`, they run in a shared Pod. The default is set by the Runtime's `isolatedPods.defaultForJobs`. Without either field, a job that names `/tmp` gets a separate Pod, but its `container` and `services` work as on a shared Pod. A job with `batch` accepts only `Pod`, which isolates each chunk.",
      }),
    ),
    retry: Retry(),
    steps: Type.Optional(
      AtomicList(StepSpec, { description: "Steps of the job, which run in order.", minItems: 1, maxItems: 128 }),
    ),
    uses: Type.Optional(
      Type.String({
        description:
          "Name of a reusable Workflow to run as this job. A run can use 100 Workflows and Actions, with a total size of 1 MiB.",
        minLength: 1,
        maxLength: 253,
      }),
    ),
    batch: Type.Optional(JobBatch),
    with: With(),
    name: Type.Optional(Expression("Human-readable name of the job.", 256)),
    container: Type.Optional(
      AnyValue({
        description:
          "Container image, as a string or as `{image, env}`. If the job is isolated on its `runs-on` Runtime, the steps run in this image. Otherwise, the job runs on the Runtime that is named after the image.",
      }),
    ),
    services: Type.Optional(
      MapOf(AnyValue(), {
        description:
          "Services that run for the duration of the job, each as `{image, env, ports, options}`. In an isolated job, they are containers of the job's Pod.",
        maxProperties: 16,
      }),
    ),
    snapshot: foreign(),
    permissions: foreign(),
    concurrency: Concurrency(),
    environment: foreign(),
    defaults: Defaults(),
    secrets: foreign(),
    "timeout-minutes": Minutes(),
    github: Type.Optional(
      Opaque({
        description: "The other keys of the job, as they are written in a GitHub workflow. Requires `spec.github`.",
      }),
    ),
  },
  {
    "x-kubernetes-validations": [
      {
        rule: "(has(self.steps) ? 1 : 0) + (has(self.uses) ? 1 : 0) + (has(self.batch) ? 1 : 0) == 1",
        message: "exactly one of steps, uses and batch must be set",
      },
    ],
  },
);
export type JobSpec = Static<typeof JobSpec>;

export const Jobs = (description: string) => MapOf(JobSpec, { description, minProperties: 1, maxProperties: 64 });

export const scalarInputTypes = ["string", "number", "boolean", "choice"] as const;
export const workflowInputTypes = [...scalarInputTypes, "artifact"] as const;

export const Inputs = (types: readonly (typeof workflowInputTypes)[number][]) =>
  Type.Optional(
    MapOf(
      Type.Object({
        type: Type.Optional(Enum(types, { description: "Type of the input.", default: "string" })),
        required: Type.Optional(Type.Boolean({ description: "Whether the caller must provide the input." })),
        default: Type.Optional(
          AnyValue({
            description:
              "Value to use if the caller does not provide the input. An optional input without a default is an empty string, 0, false or the first option.",
          }),
        ),
        options: Type.Optional(
          AtomicList(Type.String({ maxLength: 8192 }), {
            description: "Allowed values for an input of type `choice`.",
            maxItems: 64,
          }),
        ),
        description: Type.Optional(
          Type.String({ description: "Human-readable description of the input.", maxLength: 1024 }),
        ),
        deprecationMessage: foreign(),
      }),
      { description: "Inputs that a caller can provide, by name.", maxProperties: 64 },
    ),
  );

export const Outputs = <Source extends TProperties>(source: Source) =>
  Type.Optional(
    MapOf(
      Type.Object({
        ...source,
        description: Type.Optional(
          Type.String({ description: "Human-readable description of the output.", maxLength: 1024 }),
        ),
      }),
      { description: "Outputs that are returned to the caller, by name.", maxProperties: 64 },
    ),
  );

export { Env, Expression, foreign };
