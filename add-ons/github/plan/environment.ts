import type { GithubSettings } from "#api/kinds/github.ts";
import { errorMessage } from "#util/error-message.ts";
import { shellArgument } from "#util/shell-quote.ts";
import { clip } from "#util/text.ts";
import type { JobForm } from "#workflows/plain/github-forms.ts";
import type { JobRejection } from "#workflows/plan.ts";
import { type EvaluationScope, evaluateString } from "../expression.ts";

/** Returns the name of a job's environment as it is written. */
export const environmentNameOf = ({ environment }: JobForm) =>
  typeof environment === "object" ? environment?.name : environment;

/**
 * The protection rules of an environment are in the repository's settings, which kruntimes cannot read. Any environment
 * might require an approval, so the user must allow it.
 */
export function checkEnvironment(
  job: JobForm,
  { allowedEnvironments = [] }: GithubSettings,
  scope: EvaluationScope,
): JobRejection | undefined {
  const written = environmentNameOf(job);
  if (written === undefined) return undefined;

  let name: string;
  try {
    name = evaluateString(written, scope);
  } catch (error) {
    return { reason: "ExpressionFailed", message: `environment: ${errorMessage(error)}` };
  }

  // As on GitHub, an empty name selects no environment, and names are not case-sensitive.
  if (name === "" || allowedEnvironments.some((allowed) => allowed.toLowerCase() === name.toLowerCase()))
    return undefined;

  const shown = clip(name, 255);
  return {
    reason: "EnvironmentNotAllowed",
    message: `the environment "${shown}" is not allowed, and kruntimes cannot check its protection rules on GitHub. To run the job without an approval, add --allow-environment ${shellArgument(shown)} when you run or import the workflow file.`,
  };
}
