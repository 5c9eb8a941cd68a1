/** The fields with which a Workflow stores a workflow of GitHub Actions. krt writes them. */
import { type Static, Type } from "@sinclair/typebox";
import { AtomicList, Enum, LabelName, MapOf, Opaque } from "../schema/kind.ts";

const text = (description?: string, maxLength = 1024) =>
  Type.String({ ...(description !== undefined && { description }), maxLength });
const Strings = (description: string) =>
  Type.Optional(MapOf(text(undefined, 32768), { description, maxProperties: 128 }));
const Names = (description: string) => Type.Optional(AtomicList(text(), { description, maxItems: 64 }));
const Lists = (description: string) =>
  Type.Optional(MapOf(AtomicList(text(), { maxItems: 256 }), { description, maxProperties: 64 }));

const Settings = () =>
  Type.Object(
    {
      context: Type.Optional(Opaque({ description: "The `github` context, including the event." })),
      vars: Strings("The `vars` context."),
      env: Strings("Environment variables for all steps. The workflow's `env` overrides them."),
      runner: Strings("Environment variables that configure the step runner, such as `RUNNER_SOURCE`."),
      platforms: Strings(
        "Names of Runtimes, by `runs-on` label. Other labels select the Runtime with a matching name.",
      ),
      machine: Type.Optional(
        Type.Object(
          {
            runtime: LabelName("Name of the machine's Runtime."),
            os: Enum(["linux", "macos", "windows"], { description: "Operating system of the machine." }),
            arch: text("Processor architecture of the machine, such as `x64` or `arm64`.", 63),
          },
          { description: "The only machine of a local run. Jobs whose labels do not match it are left out." },
        ),
      ),
      allowedEnvironments: Names(
        "Names of the GitHub environments that jobs may use. A job with any other `environment` fails before it starts.",
      ),
      matrix: Lists("Matrix values to run, by key. Instances with other values are left out."),
    },
    { description: "Settings of a run, which also apply to the workflows that it calls." },
  );
export type GithubSettings = Static<ReturnType<typeof Settings>>;

export const WorkflowGithub = Type.Object(
  {
    workflow: Type.Optional(
      Opaque({ description: "The `run-name`, `env`, `defaults` and `concurrency` keys of the workflow file." }),
    ),
    events: Names("Events that trigger the workflow on GitHub."),
    path: Type.Optional(text("Path of the workflow file in its repository.")),
    origin: Type.Optional(
      Type.Object(
        { repository: text("Repository, as `OWNER/NAME`."), ref: text("Branch, tag or commit.") },
        { description: "Where the workflow file comes from, if it is in another repository." },
      ),
    ),
    callInputs: Strings("Inputs of `on.workflow_call`, with their defaults, which can contain expressions."),
    dispatchInputs: Names("Names of the inputs of `on.workflow_dispatch`."),
    overrides: Lists("Inputs that override a member of `github` or `vars`, with the path of that member."),
    onlyJobs: Names("IDs of the jobs to run. If set, all other jobs are left out."),
    settings: Type.Optional(Settings()),
  },
  {
    description:
      "Marks a Workflow that krt imported from GitHub Actions. Its jobs, steps and expressions follow GitHub's rules.",
  },
);
export type WorkflowGithub = Static<typeof WorkflowGithub>;

export const GithubCaller = Type.Object(
  {
    settings: Settings(),
    secrets: Type.Optional(
      AtomicList(
        Type.Object({
          values: MapOf(text(undefined, 32768), {
            description: "The `secrets` of the calling job, as unevaluated expressions.",
            maxProperties: 128,
          }),
          contexts: Opaque({ description: "The contexts that the expressions read, except `secrets`." }),
        }),
        { description: "How the calling jobs pass their secrets, starting with the outermost job.", maxItems: 16 },
      ),
    ),
    literalInputs: Names("Inputs whose values are written in the calling workflow's file."),
  },
  { description: "What a GitHub workflow inherits from the job that calls it. The controller sets this field." },
);
export type GithubCaller = Static<typeof GithubCaller>;

export const WorkflowRunGithub = Type.Object(
  {
    context: Opaque({
      description:
        "Members of the `github` context, such as `sha`, `ref`, `event_name` and `event`. They replace the members in the Workflow. At most 128 KiB.",
    }),
    workflows: Type.Optional(
      Opaque({
        description:
          "The specs of the GitHub workflows that were submitted with this run, by the names of their Workflows. The run uses them instead of the stored specs.",
        maxProperties: 101,
      }),
    ),
  },
  {
    description:
      "The event, the commit and the workflow files of this run, if its Workflow was imported from GitHub Actions or calls such a Workflow.",
  },
);
