import type { WorkflowRun } from "#api/kinds/workflow-run.ts";

/**
 * Waits at a gate in its job `gated`, and succeeds only if the file, artifact and output from before the gate still
 * exist.
 */
export const acrossUpgrade: WorkflowRun["spec"] = {
  jobs: {
    make: {
      "runs-on": "bash",
      outputs: { word: "${{ steps.make.outputs.word }}" },
      steps: [{ name: "make", run: "echo a >$KRUNTIME_ARTIFACTS_DIR/file; echo word=b >>$KRUNTIME_OUTPUTS" }],
    },
    gated: {
      "runs-on": "bash",
      needs: ["make"],
      steps: [
        { name: "before", run: "echo c >own" },
        { name: "gate", suspend: {} },
        {
          name: "after",
          artifacts: [{ from: "jobs.make.artifacts.file", path: "file" }],
          run: 'test "$(cat file)${{ needs.make.outputs.word }}$(cat own)" = abc',
        },
      ],
    },
  },
};
