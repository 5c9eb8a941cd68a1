import { excludedByFilter } from "#add-ons/github/plan/placement.ts";
import { loadDialects } from "#add-ons/index.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { member } from "../manifests/members.ts";
import { type Plan, templatesOfPlan } from "../manifests/plan.ts";
import { type Prediction, predict } from "./predict.ts";

const withCalled = (job: Prediction): Prediction[] => [job, ...(job.called ?? []).flatMap(withCalled)];

/**
 * Rejects a `--matrix` that selects nothing. A misspelled key would run every instance, and a misspelled value would
 * run none and succeed.
 *
 * @throws CliError
 */
export async function checkMatrix(plan: Plan, filter: Readonly<Record<string, readonly string[]>>): Promise<void> {
  await loadDialects();

  const jobs = plan.executions.flatMap(({ kind, object }) => {
    const templates = templatesOfPlan(plan, object.metadata.namespace);
    // Other manifests have not been validated yet.
    const isGithub = (name: string) => member(templates.workflow(name), "github", "settings", "matrix") !== undefined;
    const name = String(member(object, "spec", "workflowRef", "name"));
    return kind === "WorkflowRun" && isGithub(name) ? predict(object, templates).flatMap(withCalled) : [];
  });
  if (jobs.some(({ matrix }) => matrix === "unknown")) return;

  const instances = jobs.flatMap(({ matrix }) => (typeof matrix === "object" ? [matrix] : []));
  for (const [key, wanted] of Object.entries(filter)) {
    const withKey = instances.filter((instance) => excludedByFilter(instance, { matrix: { [key]: [] } }));
    if (withKey.length === 0) {
      const keys = [...new Set(instances.flatMap(Object.keys))];
      const available = keys.length === 0 ? "No selected job has a matrix." : `Available keys: ${keys.join(", ")}.`;
      throw new CliError(`--matrix: no job that would run has the matrix key "${key}"`, {
        advice: suggestion(key, keys) ?? available,
      });
    }

    const missing = wanted.find((value) =>
      withKey.every((one) => excludedByFilter(one, { matrix: { [key]: [value] } })),
    );
    if (missing === undefined) continue;

    const values = withKey.map((instance) => member(instance, key) ?? member(instance, ...key.split(".")));
    const texts = new Set(values.map((value) => (typeof value === "object" ? JSON.stringify(value) : String(value))));
    throw new CliError(`--matrix: no instance has the value "${missing}" for ${key}`, {
      advice: `Available values: ${[...texts].join(", ")}.`,
    });
  }

  const matching = instances.filter(
    (instance) => !excludedByFilter(instance, { matrix: filter as Record<string, string[]> }),
  );
  if (matching.length > 0) return;
  throw new CliError("--matrix: no instance has all of the values that you specified", {
    advice: "To see the instances, use --dry-run without --matrix.",
  });
}
