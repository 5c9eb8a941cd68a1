import type { JobSpec } from "#api/kinds/job.ts";
import { type WorkflowAction, workflowActionVerbs } from "#api/kinds/workflow-action.ts";

export type ActionRequest = Omit<WorkflowAction["spec"], "workflowRef">;

export interface Scenario {
  readonly jobs: Record<string, JobSpec>;
  /** The WorkflowActions that a user may create at any time. */
  readonly requests: readonly ActionRequest[];
  /** Pods are cordoned or deleted gracefully instead of being lost at once, so their workspaces are saved. */
  readonly givesNotice?: true;
}

const gateName = "gate";
const script = (name: string) => ({ name, run: "true" });
const job = (more: Partial<JobSpec> = {}): JobSpec => ({ "runs-on": "bash", steps: [script("work")], ...more });
/** A Skip does nothing without a selector. */
const everyVerb: ActionRequest[] = workflowActionVerbs.filter((verb) => verb !== "Skip").map((action) => ({ action }));
const theGate = { nodeFieldSelector: `name=deploy/${gateName}` };

export const diamond: Scenario = {
  jobs: {
    top: job(),
    left: job({ needs: ["top"] }),
    right: job({ needs: ["top"] }),
    bottom: job({ needs: ["left", "right"] }),
  },
  requests: everyVerb,
};

export const matrix: Scenario = {
  jobs: { test: job({ strategy: { matrix: { shard: ["a", "b"] } } }), report: job({ needs: ["test"] }) },
  requests: everyVerb,
};

export const gate: Scenario = {
  jobs: {
    deploy: job({ steps: [script("plan"), { name: gateName, suspend: {} }, script("apply")] }),
    cleanup: job({ needs: ["deploy"], if: "always()" }),
  },
  requests: [
    ...everyVerb,
    { action: "Resume", resume: theGate },
    { action: "Stop", stop: theGate },
    { action: "Retry", retry: { nodeFieldSelector: "name=deploy", restartSuccessful: true } },
  ],
};

export const movingJob: Scenario = {
  jobs: {
    deploy: job({ steps: [script("plan"), { name: gateName, suspend: {} }, { ...script("unlock"), if: "always()" }] }),
  },
  requests: everyVerb,
  givesNotice: true,
};

export const runbook: Scenario = {
  jobs: { host: job({ steps: [script("reboot"), script("check")] }) },
  requests: [{ action: "Retry", retry: { fromFailedStep: true } }],
};
