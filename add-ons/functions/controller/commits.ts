/**
 * Keeps each revision from a Git branch or tag on one commit. The first replica fetches the branch and reports its
 * commit, and all later replicas fetch that commit.
 */

import type { FunctionRevision, FunctionStatus } from "#api/kinds/function.ts";
import { isBranchOrTag } from "#api/sources/git.ts";
import type { ObservedState } from "./observed-state.ts";

/** An older replica of a revision without a commit is retiring, or is from a release that reported no commits. */
const newestRun = ({ replicas }: ObservedState, { hash }: FunctionRevision) =>
  replicas.findLast((replica) => replica.hash === hash)?.run;

/** Returns the status with the commits that replicas have reported. A revision never changes its commit. */
export function recordCommits(observed: ObservedState, status: FunctionStatus): FunctionStatus {
  if (status.revisions === undefined) return status;

  const revisions = status.revisions.map((revision) => {
    const commit = revision.commit ?? newestRun(observed, revision)?.status?.commit;
    return commit === undefined ? revision : { ...revision, commit };
  });
  return { ...status, revisions };
}

/** Whether two new replicas of the revision might fetch different commits. */
export function lacksCommit(observed: ObservedState, revision: FunctionRevision): boolean {
  if (revision.commit !== undefined) return false;

  const { spec } =
    (revision.hash === observed.hash ? observed.owner.spec.template : newestRun(observed, revision)) ?? {};
  return spec === undefined || isBranchOrTag(spec.source);
}
