/**
 * A run without a commit, such as a scheduled run, uses the latest commit of its ref. The controller cannot reach Git servers, so the
 * first step of each job looks the commit up. The first answer is stored in `status.trigger`, and applies to all jobs and attempts.
 */
import type { Trigger } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { setupStep } from "#workflows/plain/github-steps.ts";
import type { Seen } from "./observed-state.ts";

/** Adds the commit before the pass begins, so that it is stored together with the first step that depends on it. */
export function withLatestCommit(seen: Seen): Seen {
  const { run } = seen;
  const trigger = run.status?.trigger;
  if (run.status === undefined || trigger?.ref === undefined || trigger.commit !== undefined) return seen;
  const answers = [...triggersOfRelatives(seen), ...outputsOfSetup(seen)];
  // A Retry can change the ref, and user code can write the outputs.
  const commit = answers.find(
    ({ ref, commit = "" }) => ref === trigger.ref && /^[0-9a-f]{40,64}$/.test(commit),
  )?.commit;
  if (commit === undefined) return seen;
  return { ...seen, run: { ...run, status: { ...run.status, trigger: { ...trigger, commit } } } };
}

/** The workflows that a kruntimes Workflow calls can belong to different repositories, so those do not share a commit. */
function triggersOfRelatives({ run, relatives }: Seen): Trigger[] {
  const family = [run, ...(relatives?.() ?? [])].filter(({ status }) => status?.trigger !== undefined);
  const isOneTree = family.filter(({ spec }) => spec.caller === undefined).length === 1;
  return isOneTree ? family.map(({ status }) => status?.trigger ?? {}) : [];
}

const outputsOfSetup = ({ runs }: Seen): Trigger[] =>
  [...runs.values()].flatMap((found): Trigger | [] =>
    found.kind === "owned" && found.object.metadata.labels?.[labels.step] === setupStep
      ? (found.object.status?.outputs ?? [])
      : [],
  );
