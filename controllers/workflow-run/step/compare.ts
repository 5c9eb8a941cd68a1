import { comparisonSpec } from "#workflows/reuse/compare-job.ts";
import type { JobContext } from "../job/context.ts";
import { runsOf } from "../reuse/observe.ts";
import type { BuiltSpec, StepRunner } from "./runner.ts";

/** The step that finds what has changed since the reused run. Its Run executes no program. */
export const compareRunner: StepRunner = {
  runSpec,
  startsServices: () => false,
  services: () => [],
  title: () => undefined,
  report: (_context, _work, { status }) => ({ outputs: status?.outputs ?? {} }),
};

function runSpec(context: JobContext): BuiltSpec {
  const runs = runsOf(context, context.run.status ?? {});
  if (typeof runs !== "object")
    return { ok: false, reason: "SourceFailed", message: "the reused run is not available" };

  const after = context.plan.source?.artifact ?? context.gitArtifact;
  return { ok: true, spec: comparisonSpec(runs.earlier, runs.current.plan, after) };
}
