/** Guarantee 5: no output, artifact or variable of a discarded attempt is visible. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { runUidOf } from "#stores/location.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import type { SimulatedCluster } from "../cluster.ts";
import type { Rule } from "../rules/rule.ts";
import {
  allStepsOf,
  attemptOf,
  ignoresCleanup,
  type JobView,
  jobsOf,
  jobsWithNewPhase,
  onRunUpdate,
  withCallers,
} from "./views.ts";

/** These variables are paths, which differ between attempts and between the simulated Pods. */
const pathVariable = /^(GITHUB_|RUNNER_TEMP$)/;

export function discardedAttemptRules(cluster: SimulatedCluster): Rule {
  /**
   * The UIDs of the Runs of discarded job attempts, and the names of their workspaces, which hold their variables. Each
   * top-level run has a separate set, because a Retry does not take a result from the other runs that share it.
   */
  const discardedByRun = new Map<string, Set<string | undefined>>();

  function discardedIn(workflowRun: WorkflowRun): Set<string | undefined> {
    const { metadata, status } = withCallers(cluster, workflowRun).at(-1) ?? workflowRun;
    // An archived run can be restored twice, and what one copy discards is still valid in the other.
    const discarded = discardedByRun.get(metadata.uid) ?? new Set(discardedByRun.get(status?.restoredFrom?.uid ?? ""));
    discardedByRun.set(metadata.uid, discarded);
    return discarded;
  }

  /**
   * The UIDs of the Runs of cleanup steps that a Retry has ignored. Their artifacts stay with the job, like their
   * files.
   */
  const ignored = new Set<string | undefined>();

  /** The variables with which each Run first started, by UID. */
  const firstVariables = new Map<string, Readonly<Record<string, string>>>();

  const runsOf = (job: JobView) =>
    allStepsOf(cluster, job).flatMap(({ status }) => cluster.lastVersion(runs, status.runName ?? "") ?? []);

  const check = (subject: string, visible: readonly unknown[]) =>
    cluster.check("nothing of a discarded attempt is visible", visible.length === 0, subject, visible.join());

  function noteDiscarded(workflowRun: WorkflowRun, old: WorkflowRun): void {
    const isRetry = attemptOf(workflowRun) > attemptOf(old);
    const reopened = jobsOf(cluster, workflowRun).filter((job) =>
      isRetry ? !hasEnded(job.status.phase) : attemptOf(job) > (old.status?.jobs?.[job.key]?.attempt ?? attemptOf(job)),
    );
    if (isRetry) check(`WorkflowRun ${workflowRun.metadata.name}`, Object.keys(workflowRun.status?.outputs ?? {}));
    if (reopened.length === 0) return;

    // A Retry from the failed step keeps the workspace, and the Runs that the job's status still lists.
    const continued = isRetry ? reopened.filter(({ status }) => status.opened?.filesOf !== undefined) : [];
    const producers = new Set<string | undefined>(continued.flatMap(runsOf).map(({ metadata }) => metadata.uid));
    if (continued.length > 0 && ignoresCleanup(cluster, workflowRun, old)) {
      const before = jobsOf(cluster, old).filter(({ key }) => continued.some((job) => job.key === key));
      for (const { metadata, status } of before.flatMap(runsOf))
        if (status?.phase === "Succeeded" && !producers.has(metadata.uid)) ignored.add(metadata.uid);
    }

    if (continued.length > 0) for (const uid of ignored) producers.add(uid);

    for (const { subject, status } of reopened.filter(({ status }) => !hasEnded(status.phase))) {
      const artifacts = Object.values(status.artifacts ?? {}).filter((ref) => !producers.has(runUidOf(ref)));
      check(subject, [...Object.keys(status.outputs ?? {}), ...artifacts.map(({ name }) => name)]);
    }

    discardReplacedRuns(workflowRun, old, reopened, continued);
  }

  function discardReplacedRuns(
    workflowRun: WorkflowRun,
    old: WorkflowRun,
    reopened: readonly JobView[],
    continued: readonly JobView[],
  ): void {
    const isRetry = attemptOf(workflowRun) > attemptOf(old);
    const discarded = discardedIn(workflowRun);
    const kept = jobsOf(cluster, workflowRun)
      .filter(({ key }) => !reopened.some((job) => job.key === key))
      .concat(continued)
      .flatMap(runsOf);
    const replaced = jobsOf(cluster, old).filter(({ key }) => isRetry || reopened.some((job) => job.key === key));
    for (const { metadata, spec } of replaced.flatMap(runsOf).filter((run) => !kept.includes(run))) {
      if (!ignored.has(metadata.uid)) discarded.add(metadata.uid);
      if (!continued.some(({ key, status }) => workspaceNameOf(workflowRun, key, status) === spec.workspace?.name))
        discarded.add(spec.workspace?.name);
    }
  }

  /** Checks what a finished job has used, and what it offers to later jobs. */
  function checkEnd(workflowRun: WorkflowRun, job: JobView): void {
    const used = runsOf(job).flatMap(({ metadata, spec }) => [
      metadata.uid,
      spec.workspace?.name,
      ...(spec.artifactInputs ?? []).map(({ ref }) => runUidOf(ref)),
    ]);
    const sources = [...used, ...Object.values(job.status.artifacts ?? {}).map(runUidOf)];
    if (sources.length > 0)
      check(
        job.subject,
        sources.filter((source) => discardedIn(workflowRun).has(source)),
      );
  }

  return {
    start({ request: { runUid, env } }) {
      const run = cluster.runOf(runUid);
      const first = firstVariables.get(runUid);
      if (run?.spec.mode?.task?.shared === undefined) return;
      if (first === undefined) firstVariables.set(runUid, env);
      else
        check(
          `Run ${run.metadata.name}`,
          Object.keys(env).filter((name) => !pathVariable.test(name) && env[name] !== first[name]),
        );
    },
    change: onRunUpdate((workflowRun, old) => {
      noteDiscarded(workflowRun, old);
      if (![workflowRun, ...jobsOf(cluster, workflowRun)].some((each) => attemptOf(each) > 1)) return;

      for (const job of jobsWithNewPhase(cluster, workflowRun, old))
        if (hasEnded(job.status.phase)) checkEnd(workflowRun, job);
    }),
  };
}
