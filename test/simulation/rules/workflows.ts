import { jsonEqual } from "#api/json.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { Change } from "#apiserver/index.ts";
import { isActive, isBad } from "#machines/derive.ts";
import { gateName } from "../people/workflows.ts";
import { resourceOf, type World } from "../world.ts";
import type { Report, Rule } from "./rule.ts";

/** A group's status matches its members, each child is named in a stored status, and a step's status matches its Run. */
export function workflowRules(world: World, report: Report): Rule {
  /** Child Runs by name, including deleted Runs. */
  const children = new Map<string, Run>();
  /** The child names that a stored status has held, by WorkflowRun UID. Includes attempts that a Retry replaced. */
  const recorded = new Map<string, Set<string>>();

  function record({ metadata, status }: WorkflowRun): void {
    const names = recorded.get(metadata.uid) ?? new Set();
    recorded.set(metadata.uid, names);
    for (const { workflowRunName, steps = [] } of Object.values(status?.jobs ?? {})) {
      const runNames = steps.flatMap((step) => [step.runName, ...(step.steps ?? []).map(({ runName }) => runName)]);
      for (const name of [workflowRunName, ...runNames]) if (name !== undefined) names.add(name);
    }
  }

  function checkStatus({ metadata, spec, status }: WorkflowRun, old: WorkflowRun | undefined): void {
    if (status === undefined || status === old?.status) return;
    const subject = `WorkflowRun ${metadata.name}`;
    const jobs = Object.entries(status.jobs ?? {});
    if (hasEnded(status.phase) && status.reason !== "InvalidWorkflow" && jobs.some(([, job]) => !hasEnded(job.phase))) {
      report("a workflow ends after its jobs", subject, status.phase);
    }
    if (status.phase === "Succeeded" && jobs.some(([, { phase }]) => phase !== "Succeeded" && phase !== "Skipped")) {
      report(
        "a workflow succeeds when all its jobs have",
        subject,
        jobs.map(([id, job]) => `${id} ${job.phase}`).join(),
      );
    }
    for (const [id, job] of jobs) {
      checkJob(`${subject} job ${id}`, job, old?.status?.jobs?.[id]);
      const { needs = [], if: condition } = spec.jobs?.[id] ?? {};
      const open = [needs].flat().filter((need) => {
        const phase = status.jobs?.[need]?.phase;
        return condition === undefined ? phase !== "Succeeded" : !hasEnded(phase);
      });
      if ((job.startTime !== undefined || job.phase === "Queued") && open.length > 0) {
        report("a job starts after those that it needs", `${subject} job ${id}`, open.join());
      }
    }
  }

  function checkJob(subject: string, job: JobStatus, old: JobStatus | undefined): void {
    const steps = job.steps ?? [];
    const description = steps.map(({ name, phase }) => `${name} ${phase}`).join(", ");
    if (hasEnded(job.phase) && steps.some(({ phase }) => !hasEnded(phase)))
      report("a job ends after its steps", subject, description);
    if (job.phase === "Succeeded" && steps.some(({ phase }) => phase !== "Succeeded")) {
      report("a job succeeds when all its steps have", subject, description);
    }
    if (steps.filter(isActive).length > 1) report("steps of a job follow one another", subject, description);
    const firstOpen = steps.findIndex(({ phase }) => phase !== "Succeeded");
    if (firstOpen >= 0 && steps.slice(firstOpen + 1).some((step) => isActive(step) || step.phase === "Succeeded")) {
      report("a step starts after those before it have succeeded", subject, description);
    }
    for (const step of steps) {
      const before = old?.steps?.find(({ name }) => name === step.name);
      if (hasEnded(step.phase) && before?.phase !== step.phase) checkStep(`${subject} step ${step.name}`, step);
    }
  }

  /** Checks that a step's recorded result matches its Run. */
  function checkStep(subject: string, step: StepStatus): void {
    if (step.name === gateName) return;
    const run = children.get(step.runName ?? "");
    const description = `${step.phase} ${step.reason}, and Run ${step.runName} ${run?.status?.phase} ${run?.status?.reason}`;
    if (step.phase === "Succeeded") {
      if (run?.status?.phase !== "Succeeded") report("a step succeeds when its Run has", subject, description);
    }
    // A step whose Run was deleted or never created has no exit code.
    const reported = step.exitCode === undefined ? (step.outputs ?? {}) : (run?.status?.outputs ?? {});
    if (!jsonEqual(step.outputs ?? {}, reported) || (Object.keys(reported).length > 0 && run === undefined))
      report("outputs of a step are those of its Run", subject, description);
    if (
      isBad(step) &&
      run !== undefined &&
      !isTerminal(run.status?.phase) &&
      world.object(runs, run.metadata.name) !== undefined
    ) {
      if (step.reason !== "ChildRefused" && step.reason !== "WorkspaceLost" && step.reason !== "NameCollision") {
        report("a step ends after its Run", subject, description);
      }
    }
  }

  /**
   * Checks that a child's name was stored in a status before the child was created. The name may no longer be there, because a
   * create request can be executed long after its sender gave up and another attempt started.
   */
  function checkChild(child: Run | WorkflowRun): void {
    const owner = child.metadata.ownerReferences?.find(
      ({ controller, kind }) => controller && kind === workflowRuns.kind,
    );
    if (owner === undefined) return;
    if (!recorded.get(owner.uid)?.has(child.metadata.name)) {
      report(
        "a child is recorded before it is created",
        `${child.kind} ${child.metadata.name}`,
        `WorkflowRun ${owner.name}`,
      );
    }
  }

  return {
    change({ type, resource, object, previous }: Change) {
      if (resource === resourceOf(workflowRuns) && type !== "DELETED") {
        record(object as unknown as WorkflowRun);
        checkStatus(object as unknown as WorkflowRun, previous as unknown as WorkflowRun | undefined);
        if (type === "ADDED") checkChild(object as unknown as WorkflowRun);
      }
      if (resource !== resourceOf(runs)) return;
      const run = object as unknown as Run;
      if (run.metadata.ownerReferences === undefined) return;
      children.set(run.metadata.name, run);
      if (type === "ADDED") checkChild(run);
    },
  };
}
