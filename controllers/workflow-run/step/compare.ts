import { comparisonSpec, sourceOf } from "#workflows/reuse/compare-job.ts";
import type { JobContext } from "../job/context.ts";
import type { BuiltSpec, StepRunner } from "./runner.ts";

/** The step that compares the source with the source of the reused run. Its Run executes no program. */
export const compareRunner: StepRunner = {
  runSpec,
  startsServices: () => false,
  services: () => [],
  title: () => undefined,
  report: (_context, _work, { status }) => ({ outputs: status?.outputs ?? {} }),
};

function runSpec({ earlier, plan, gitArtifact }: JobContext): BuiltSpec {
  const before = earlier?.compiled && sourceOf(earlier.compiled)?.artifact;
  const after = plan.source?.artifact ?? gitArtifact;
  return before && after
    ? { ok: true, spec: comparisonSpec(before, after) }
    : { ok: false, reason: "SourceFailed", message: "one of the two sources is not available" };
}
