import { evaluateGit } from "#workflows/git/fetched.ts";
import type { FetchWork } from "#workflows/plan.ts";
import { decidedSources } from "../run/git-sources.ts";
import type { StepContext } from "./context.ts";
import type { BuiltSpec, StepRunner } from "./runner.ts";

/** The step that fetches a Git source. Only its Run names the credentials, and that Run executes no program. */
export const fetchRunner: StepRunner = {
  runSpec,
  startsServices: () => false,
  services: () => [],
  title: () => undefined,
  report: (_context, _work, { status }) => ({ outputs: status?.outputs ?? {} }),
};

function runSpec(context: StepContext, work: FetchWork): BuiltSpec {
  const declared = evaluateGit(work, context.values);
  if (!declared.ok) return { ...declared, reason: "ExpressionFailed" };
  const { directory, "runs-on": _, ...source } = declared.git;
  // Another Workflow of the run may have resolved the same ref for a different directory or Runtime.
  const resolved = decidedSources(context).find(
    ({ git }) => git.repoURL === source.repoURL && git.commitSHA === source.commitSHA,
  );
  const spec = {
    source: resolved ? { ...source, commitSHA: resolved.commit } : source,
    mode: { task: { storeSource: directory === undefined ? {} : { directory } } },
  };
  return { ok: true, spec };
}
