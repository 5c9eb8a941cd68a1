/** Decides which caches in the artifact store a step can use. */

import { repositoryUrl } from "#api/github/repository.ts";
import { isObject } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { builtinInfo } from "#workflows/step-runner/built-in-actions.ts";
import type { StepRequest } from "#workflows/step-runner/protocol.ts";

/**
 * As on GitHub, a run writes only to the scope of its own ref, and also reads the scopes of the base branch and the
 * default branch. Returns undefined if the step cannot use a cache.
 */
export function cacheScopes(
  { task, native, interrupted, contexts: { github } }: StepRequest,
  remote?: string,
): string[] | undefined {
  if (!mayUseCache(task) && interrupted === undefined) return undefined;
  // A kruntimes workflow has no branch.
  if (native) return ["workflows"];

  const { ref = "", head_ref: head, base_ref: base, event } = github;
  const fallback = isObject(event) && isObject(event.repository) ? event.repository.default_branch : undefined;
  // Without an event file, all pull requests have the number 1.
  const ownScope = String(ref).startsWith("refs/pull/") && head ? `${ref} from ${head}` : ref;
  const refs = [ownScope, ...[base, fallback].filter(Boolean).map((branch) => `refs/heads/${branch}`)];
  return [...new Set(refs.map((ref) => clip(`${repositoryUrl(github, remote)} ${ref}`, 1024)))];
}

/** A trial reads the caches of regular runs, but writes to a scope that only trials read. */
export const trialScopes = (regular: readonly string[]): string[] => [
  clip(`trials of ${regular[0]}`, 1024),
  ...regular,
];

/** Any action that is not built in can be a composite action. The last step runs leftover post scripts. */
function mayUseCache(task: StepRequest["task"]): boolean {
  if (!("step" in task)) return task.phase === "complete";
  if (task.step.uses === undefined) return false;

  const action = builtinInfo(task.step.uses);
  return action === undefined || action.post || action.name.startsWith("actions/cache");
}
