import { type Static, Type } from "@sinclair/typebox";
import { AnyValue, AtomicList, Duration, Enum, MapOf, WorkingPath } from "../schema.ts";

/** Ids of jobs and names of steps. */
export const identifierPattern = "^[A-Za-z]([A-Za-z0-9_-]{0,61}[A-Za-z0-9])?$";

/** A key of GitHub Actions that we do not support: declared so that it survives pruning, refused by admission. */
const foreign = () => Type.Optional(AnyValue({ description: "Not supported; refused at creation." }));

const Expression = (description: string, maxLength = 8192) => Type.String({ description, maxLength });
/** Values may be numbers and truth values, as people write them: `PORT: 8080`. */
const Env = () =>
  Type.Optional(
    MapOf(AnyValue(), { description: "Environment variables; texts, numbers, true or false.", maxProperties: 256 }),
  );
/** `if: false` is no text. */
const Condition = () => Type.Optional(AnyValue({ description: "Runs only if this expression holds." }));
const With = () => Type.Optional(MapOf(AnyValue(), { description: "Inputs of what `uses` names.", maxProperties: 64 }));

const Retry = () =>
  Type.Optional(
    Type.Object(
      {
        attempts: Type.Integer({ description: "Attempts in all.", minimum: 1, maximum: 100 }),
        backoff: Type.Optional(
          Duration("Delay before the second attempt (default 1s); doubles each time, at most 60s."),
        ),
      },
      { description: "Repeat after a failure." },
    ),
  );

const Minutes = () =>
  Type.Optional(Type.Number({ description: "`timeout`, in minutes.", minimum: 0, maximum: 525600 }));
const Directory = () =>
  Type.Optional(Expression("Where scripts run, from the directory of the job; may have expressions.", 1024));
const Shell = () => Type.Optional(Type.String({ description: "Shell of `run`.", maxLength: 63 }));

export const Defaults = () =>
  Type.Optional(
    Type.Object(
      {
        run: Type.Object({ shell: Shell(), "working-directory": Directory() }, { description: "Of steps with `run`." }),
      },
      { description: "What holds for steps that do not say it themselves." },
    ),
  );

export const Concurrency = () =>
  Type.Optional(
    AnyValue({ description: "A group of which one runs at a time: its name, or `{group, cancel-in-progress}`." }),
  );

export const StepSpec = Type.Object(
  {
    id: Type.Optional(
      Type.String({ description: "What the step is known by in its job.", maxLength: 63, pattern: identifierPattern }),
    ),
    name: Type.Optional(Expression("Without `id`, what the step is known by: this, without spaces.", 256)),
    if: Condition(),
    env: Env(),
    timeout: Type.Optional(Duration("Longest time of the step.")),
    "continue-on-error": Type.Optional(AnyValue({ description: "A failure of this step is no failure of the job." })),
    retry: Retry(),
    artifacts: Type.Optional(
      AtomicList(
        Type.Object({
          from: Type.String({
            description: "`jobs.JOB.artifacts.NAME` of a job in `needs`, or `jobs.JOB.artifacts` for all that it has.",
            maxLength: 512,
            pattern:
              "^jobs\\.[A-Za-z][A-Za-z0-9_-]{0,62}\\.artifacts\\..+$|^jobs\\.[A-Za-z][A-Za-z0-9_-]{0,62}\\.artifacts$",
          }),
          pattern: Type.Optional(
            Type.String({
              description: "With `jobs.JOB.artifacts`: only those whose name fits. `*` is any text, `?` one character.",
              minLength: 1,
              maxLength: 512,
            }),
          ),
          path: WorkingPath("Where to put it, below the working directory; for several their directory."),
        }),
        { description: "Artifacts of earlier jobs.", maxItems: 32 },
      ),
    ),
    run: Type.Optional(Type.String({ description: "Script to run.", minLength: 1, maxLength: 262144 })),
    shell: Shell(),
    "working-directory": Directory(),
    // Checked by admission, which can tell what to write instead of an action of GitHub.
    uses: Type.Optional(Type.String({ description: "Action to run.", minLength: 1, maxLength: 253 })),
    with: With(),
    suspend: Type.Optional(
      Type.Object(
        {
          duration: Type.Optional(Duration("Resumes by itself after this time.")),
          message: Type.Optional(Type.String({ description: "What is waited for.", maxLength: 1024 })),
          outputs: Type.Optional(
            MapOf(
              Type.Object({
                default: Type.Optional(Type.String({ description: "Value without a supplied one.", maxLength: 8192 })),
                description: Type.Optional(Type.String({ description: "Meaning.", maxLength: 1024 })),
                options: Type.Optional(
                  AtomicList(Type.String({ maxLength: 8192 }), { description: "Allowed values.", maxItems: 64 }),
                ),
              }),
              { description: "Values that a Resume supplies.", maxProperties: 64 },
            ),
          ),
        },
        { description: "A gate: waits for a Resume." },
      ),
    ),
    "timeout-minutes": Minutes(),
  },
  {
    "x-kubernetes-validations": [
      {
        rule: "(has(self.run) ? 1 : 0) + (has(self.uses) ? 1 : 0) + (has(self.suspend) ? 1 : 0) == 1",
        message: "exactly one of run, uses and suspend must be set",
      },
    ],
  },
);
export type StepSpec = Static<typeof StepSpec>;

export const JobSpec = Type.Object(
  {
    "runs-on": Type.Optional(
      Type.String({ description: "Runtime that runs the steps; may have expressions.", minLength: 1, maxLength: 1024 }),
    ),
    needs: Type.Optional(
      Type.Unsafe<string | string[]>(AnyValue({ description: "Jobs that must succeed first: one id, or a list." })),
    ),
    if: Condition(),
    env: Env(),
    outputs: Type.Optional(
      MapOf(Expression("Expression over the steps."), { description: "Values for other jobs.", maxProperties: 64 }),
    ),
    timeout: Type.Optional(Duration("Longest time of the job.")),
    "continue-on-error": Type.Optional(AnyValue({ description: "A failure of this job is no failure of the run." })),
    strategy: Type.Optional(
      Type.Object(
        {
          matrix: Type.Optional(AnyValue({ description: "Values; one instance for each combination." })),
          "max-parallel": Type.Optional(Type.Integer({ description: "Instances at a time.", minimum: 1 })),
          "fail-fast": Type.Optional(Type.Boolean({ description: "One failure stops the others; default true." })),
        },
        { description: "Several instances of the job." },
      ),
    ),
    retry: Retry(),
    steps: Type.Optional(
      AtomicList(StepSpec, { description: "Steps, one after the other.", minItems: 1, maxItems: 128 }),
    ),
    uses: Type.Optional(
      Type.String({ description: "Reusable Workflow that is the job.", minLength: 1, maxLength: 253 }),
    ),
    with: With(),
    name: Type.Optional(Expression("What the job is for, for who reads it.", 256)),
    container: Type.Optional(
      AnyValue({ description: "An image, or `{image, env}`: the job runs on the Runtime that is named like it." }),
    ),
    services: Type.Optional(
      MapOf(AnyValue(), {
        description: "Servers that live as long as the job: `{image, env, ports, options}`.",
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
  },
  {
    "x-kubernetes-validations": [
      { rule: "has(self.steps) != has(self.uses)", message: "exactly one of steps and uses must be set" },
    ],
  },
);
export type JobSpec = Static<typeof JobSpec>;

export const Jobs = (description: string) => MapOf(JobSpec, { description, minProperties: 1, maxProperties: 64 });

export const Inputs = () =>
  Type.Optional(
    MapOf(
      Type.Object({
        type: Type.Optional(
          Enum(["string", "number", "boolean", "choice"], { description: "Type of the value.", default: "string" }),
        ),
        required: Type.Optional(Type.Boolean({ description: "Must be given." })),
        default: Type.Optional(AnyValue({ description: "Value when it is not given." })),
        options: Type.Optional(
          AtomicList(Type.String({ maxLength: 8192 }), { description: "Values of a choice.", maxItems: 64 }),
        ),
        description: Type.Optional(Type.String({ description: "Meaning.", maxLength: 1024 })),
        deprecationMessage: foreign(),
      }),
      { description: "Inputs.", maxProperties: 64 },
    ),
  );

export const Outputs = () =>
  Type.Optional(
    MapOf(
      Type.Object({
        value: Expression("Expression over jobs (Workflow) or steps (Action)."),
        description: Type.Optional(Type.String({ description: "Meaning.", maxLength: 1024 })),
      }),
      { description: "Outputs.", maxProperties: 64 },
    ),
  );

export { Env, foreign };
