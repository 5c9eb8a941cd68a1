/** `--list` and `--dry-run` of `krt local run`. */
import { loadDialects } from "#add-ons/index.ts";
import { workflowRuns } from "#api/resources.ts";
import { selectJobs } from "#sdk/definitions/select-jobs.ts";
import { beforeUpload } from "#sdk/definitions/store.ts";
import { listed } from "#workflows/compile/written-values.ts";
import type { Environment } from "../environment.ts";
import { type Prediction, predict } from "../github/predict.ts";
import { typedInputs } from "../inputs/set-inputs.ts";
import { lintManifests } from "../lint/files.ts";
import { type Manifest, nameOf } from "../manifests/manifest.ts";
import { entries, member } from "../manifests/members.ts";
import { type Plan, specOf, templatesOfPlan } from "../manifests/plan.ts";
import { ManifestError } from "../manifests/problem.ts";
import { tableLines } from "../output/table.ts";

export function listLines(plan: Plan): string[] {
  const rows = plan.executions.flatMap((execution) => {
    const spec = specOf(plan, execution);
    const jobs = entries(
      selectJobs(member(spec, "jobs"), execution.kind === "Run" ? undefined : execution.object.spec?.onlyJobs),
    );
    const idOf = (id: string) => String(member(spec, "jobs", id, "github", "id") ?? id);
    return jobs.map(([id, job]) => {
      const needs = listed(member(job, "needs")).map(idOf).join(",");
      const events = listed(member(spec, "github", "events")).join(",");
      const name = String(member(job, "name") ?? "").replace(/\s+/g, " ");
      return [execution.manifest.file, idOf(id), needs, events, name].map((cell) => cell || "-");
    });
  });
  return tableLines(["FILE", "JOB", "NEEDS", "EVENTS", "NAME"], rows);
}

/** Validates a plan as the cluster would, and describes what would run. @throws ManifestError or CliError */
export async function dryRunLines(plan: Plan, env: Environment): Promise<string[]> {
  await loadDialects();

  const started = plan.executions.map(({ kind, manifest, object }) =>
    kind === "Run" ? manifest : ({ ...manifest, resource: workflowRuns, object } as unknown as Manifest),
  );
  const errors = (await lintManifests([...plan.definitions, ...started], env)).filter(
    ({ severity }) => severity === "error",
  );
  if (errors.length > 0) throw new ManifestError(errors);

  const lines = plan.executions.flatMap((execution) => {
    const title = `${nameOf(execution.manifest)} (${execution.manifest.file})`;
    if (execution.kind === "Run") return [`${title} runs on ${execution.object.spec.runtime}`];

    const { metadata, spec } = execution.object;
    // A Workflow compiles only with an uploaded source.
    const templates = templatesOfPlan({ ...plan, definitions: plan.definitions.map(beforeUpload) }, metadata.namespace);
    const { name = "" } = spec.workflowRef ?? {};
    const workflow = templates.workflow(name);
    // The controller, rather than the API server, reports a missing input.
    if (workflow !== undefined)
      typedInputs({ metadata: { ...metadata, name }, spec: workflow }, {}, spec.inputs, execution.uploads?.names);

    const { event_name: event, ref } = workflow?.github?.settings?.context ?? {};
    const trigger = event === undefined ? "" : `, event ${event}${ref ? `, ref ${ref}` : ""}`;
    return [`${title}${trigger}`, ...predict(execution.object, templates).flatMap(jobLines).map(indented)];
  });
  return [...lines, "", "This was a dry run. Nothing was started."];
}

const indented = (line: string) => `  ${line}`;

function jobLines({ job, matrix, outcome, reason, runtime, steps = [], called = [] }: Prediction): string[] {
  const values = entries(matrix).map(
    ([key, value]) => `${key}: ${typeof value === "object" ? JSON.stringify(value) : value}`,
  );
  const instance =
    matrix === undefined ? "" : ` (${matrix === "unknown" ? "matrix not known yet" : values.join(", ")})`;
  return [
    `${job}${instance} ${outcome}${runtime ? ` on ${runtime}` : ""}${reason ? `: ${reason}` : ""}`,
    ...steps.map(({ name, isSkipped }) => indented(`- ${name}${isSkipped ? " (skipped)" : ""}`)),
    ...called.flatMap(jobLines).map(indented),
  ];
}
