import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import { workflowRuns } from "#api/resources.ts";
import { namespaces } from "#kube/builtin.ts";
import { Components } from "./components.ts";
import type { Defect } from "./defects.ts";
import { Disturbances } from "./disturbances.ts";
import { controlPlaneFaults, type FaultKind } from "./faults.ts";
import { AlertRule } from "./guarantees/alerts.ts";
import { cleanupMs, cleanupRules, hasPausedCleanup } from "./guarantees/cleanup.ts";
import { concurrencyRules } from "./guarantees/concurrency.ts";
import { decisionRules } from "./guarantees/decisions.ts";
import { discardedAttemptRules } from "./guarantees/discarded.ts";
import { idlenessRule } from "./guarantees/idleness.ts";
import { placementRules } from "./guarantees/placement.ts";
import { progressProblem } from "./guarantees/progress.ts";
import { resultRules } from "./guarantees/results.ts";
import { retryRules } from "./guarantees/retries.ts";
import { timeoutRules } from "./guarantees/timeouts.ts";
import { scheduledTimeRule, unreportedResults } from "./guarantees/unattended.ts";
import { Nodes } from "./nodes.ts";
import { actionRules } from "./rules/actions.ts";
import { withArchiveRules } from "./rules/archive.ts";
import { artifactRules } from "./rules/artifacts.ts";
import { attemptRules } from "./rules/attempts.ts";
import { autoscalingRules } from "./rules/autoscaling.ts";
import { batchRules, unsettledBatches } from "./rules/batches.ts";
import { capacityRules } from "./rules/capacity.ts";
import { unsettled } from "./rules/convergence.ts";
import { functionRules, unsettledFunctions } from "./rules/functions.ts";
import { historyRules } from "./rules/history.ts";
import { phaseRules } from "./rules/phases.ts";
import { restoreRules } from "./rules/restores.ts";
import { retentionRule, retentionSeconds, unexpiredWork } from "./rules/retention.ts";
import type { Rule } from "./rules/rule.ts";
import { ScheduleRules } from "./rules/schedules.ts";
import { shutdownRules } from "./rules/shutdown.ts";
import { workflowRules } from "./rules/workflows.ts";
import { workspaceRules } from "./rules/workspaces.ts";
import { SimArchive } from "./sim-archive.ts";
import { SimNode } from "./sim-node.ts";
import type { Trace } from "./trace.ts";
import { useArchive } from "./workloads/archive.ts";
import { BatchWorkload } from "./workloads/batches.ts";
import { FunctionWorkload } from "./workloads/functions.ts";
import { neglectGates, useSaving } from "./workloads/maintenance.ts";
import { Operations } from "./workloads/operations.ts";
import { useRunbooks } from "./workloads/runbooks.ts";
import { useSchedules } from "./workloads/schedules.ts";
import { Workload } from "./workloads/workload.ts";
import { namespace, type Violation, World } from "./world.ts";

export interface SimulationOptions {
  readonly seed: number;
  /** The faults to disable. */
  readonly without?: ReadonlySet<FaultKind>;
  /** The number of user actions after which the users stop. Unlimited by default. */
  readonly deeds?: number;
  /** The virtual duration of user activity and faults. A shorter world is a prefix of a longer one. */
  readonly seconds?: number;
  /** A deliberate bug to inject. */
  readonly defect?: Defect;
  /** Whether the Runtimes start with autoscaling. */
  readonly autoscaling?: boolean;
  /** Whether jobs move because of deleted Pods, drains and long gates, and the retention deletes finished work. */
  readonly saving?: boolean;
  /** Whether the users work with Functions instead of tasks and workflows. */
  readonly functions?: boolean;
  /** Whether the users work with Batches instead. */
  readonly batches?: boolean;
  /** Whether finished WorkflowRuns move to an archive, from which users retry them. */
  readonly archive?: boolean;
}

export interface SimulationResult {
  readonly seed: number;
  readonly violations: readonly Violation[];
  readonly trace: Trace;
  readonly faults: ReadonlyMap<FaultKind, number>;
  /** The number of user actions. */
  readonly deeds: number;
  /** Virtual milliseconds. */
  readonly lasted: number;
  /** How often kruntimes objects were written with each phase and reason, such as `Run Failed ExitNonZero`. */
  readonly seen: ReadonlyMap<string, number>;
  /** How often each check of a guarantee applied. */
  readonly applied: ReadonlyMap<string, number>;
  /** The API permissions that the processes used. */
  readonly asked: ReadonlySet<string>;
}

export const defaultSeconds = 150;

/** The virtual time after the last fault in which everything must settle. It allows for drains, back-offs and dead watches. */
const calmMs = 20 * 60_000;
const lookEveryMs = 5000;

/** If this many timers fire at one instant, time is considered stuck. */
const maxTimersAtOnce = 20_000;

/** Simulates one world. Faults are injected at first and then stop, after which everything must settle. */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const { seed, without = new Set(), deeds = Number.POSITIVE_INFINITY, defect = {} } = options;
  const archive = options.archive ? new SimArchive() : undefined;
  const hasPlainRuns = !options.functions && !options.batches;
  // In every third world, nothing delays the controllers, so their timeouts have to be punctual.
  const spared = hasPlainRuns && seed % 3 === 0 ? controlPlaneFaults : [];
  const world = new World(seed, new Set([...without, ...spared]), archive);
  if (defect.faults !== undefined) world.faults.focusOn(defect.faults);
  const node = new SimNode(world, defect);
  const seen = new Map<string, number>();
  const count = (key: string) => void seen.set(key, (seen.get(key) ?? 0) + 1);
  const elapse = (ms: number) => runUntil(world, world.clock.monotonic() + ms);
  const schedules = new ScheduleRules(world, world.report, options.saving ? retentionSeconds : undefined);
  const alerts = new AlertRule(world);
  const idleness = idlenessRule(world, () => components.stopControllers());
  const rules = [
    phaseRules(world, world.report),
    historyRules(world, world.report),
    autoscalingRules(world, world.report),
    // The rules for attempts and capacity assume that a Run is one program that ends.
    ...(hasPlainRuns
      ? [attemptRules(world, world.report, () => node.pods.values()), capacityRules(world, world.report)]
      : []),
    options.functions ? functionRules(world, world.report) : batchRules(world.report),
    workspaceRules(world, world.report),
    restoreRules(world, world.report),
    artifactRules(world, world.report),
    workflowRules(world, world.report),
    actionRules(world, world.report),
    shutdownRules(world.report),
    schedules,
    alerts,
    idleness,
    resultRules(world),
    timeoutRules(world),
    placementRules(world),
    scheduledTimeRule(world),
    cleanupRules(world),
    retryRules(world),
    discardedAttemptRules(world),
    decisionRules(world),
    concurrencyRules(world, () => node.pods.values()),
    ...(options.saving && !archive ? [retentionRule(world, () => count("deleted by the retention"))] : []),
    counter(count),
  ];
  world.addRules(...(archive ? withArchiveRules(archive, world.report, rules, () => world.clock.now()) : rules));
  const system = await world.user.of(namespaces).get({ name: "kube-system" });
  await world.user.of(namespaces).create({ metadata: { name: namespace } });
  const components = new Components(world, node, system.metadata.uid, defect);
  const disturbances = new Disturbances(world, node);
  const workload = createWorkload(world, options, deeds);
  const operations = new Operations(world, hasPlainRuns ? deeds : 0);

  const nodes = options.saving ? new Nodes(world) : undefined;
  if (nodes) components.enableMaintenance(nodes);
  components.startAll();
  disturbances.start();
  await workload.begin(options.autoscaling ?? false);
  operations.begin();
  // No deliberate bug concerns schedules, which make a world several minutes longer.
  if (hasPlainRuns && options.defect === undefined) {
    await useSchedules(world, "large");
    useRunbooks(world, "large");
  }
  if (nodes) await useSaving(world, nodes);
  if (archive) useArchive(world, archive);
  await runUntil(world, (options.seconds ?? defaultSeconds) * 1000);
  if (world.violations.length === 0) {
    world.trace.add("from here on nothing goes wrong any more");
    world.faults.end();
    disturbances.repair();
    components.startAll();
    await workload.end();
    if (options.saving && hasPlainRuns) await neglectGates(world, "large", elapse);
    // Users resume such a run only after its time for cleanup would have expired.
    if (hasPausedCleanup(world)) await elapse(cleanupMs);
    await operations.end();
    await settle(world, async () =>
      options.batches
        ? unsettledBatches(world, (claim) => node.storeOf(system.metadata.uid, claim))
        : options.functions
          ? unsettledFunctions(world)
          : [
              ...schedules.unsettled(),
              ...alerts.unsettled(),
              ...unreportedResults(world),
              ...(options.saving ? unexpiredWork(world) : []),
              ...(await unsettled(world, [...node.pods.values()])),
            ],
    );
  }
  if (world.violations.length === 0) {
    await idleness.checkSettled(elapse, () => components.resync());
  }
  // End all processes, so that the trace is final.
  for (const life of [...world.lives]) life.end();
  world.api.close();
  return {
    seed,
    violations: world.violations,
    trace: world.trace,
    faults: world.faults.counts,
    deeds: Math.max(workload.done, operations.done),
    lasted: world.clock.monotonic(),
    seen,
    applied: world.applied,
    asked: world.network.asked,
  };
}

function createWorkload(
  world: World,
  options: SimulationOptions,
  deeds: number,
): FunctionWorkload | BatchWorkload | Workload {
  if (options.functions) return new FunctionWorkload(world, deeds);
  if (options.batches) return new BatchWorkload(world, deeds);
  return new Workload(world, deeds);
}

/** Advances time to `until` (milliseconds since the start), or to the first violation. */
export async function runUntil(world: World, until: number): Promise<void> {
  const { clock } = world;
  let moment = -1;
  let timers = 0;
  await clock.settle();
  while (world.violations.length === 0) {
    const due = clock.nextDue();
    if (due === undefined || due - (clock.now() - clock.monotonic()) > until) {
      clock.advance(Math.max(0, until - clock.monotonic()));
      return;
    }
    clock.runNext();
    await clock.settle();
    timers = clock.monotonic() === moment ? timers + 1 : 0;
    moment = clock.monotonic();
    if (timers > maxTimersAtOnce) world.report("time goes on", "the world", `${timers} timers at ${moment}`);
  }
}

/** Runs until everything has settled. Anything that does not settle in time is a violation. */
async function settle(world: World, findProblems: () => Promise<string[]>): Promise<void> {
  const latest = world.clock.monotonic() + 10 * calmMs;
  let limit = world.clock.monotonic() + calmMs;
  // Long steps with retries can take more time than that.
  world.addRules({
    start() {
      limit = Math.min(latest, world.clock.monotonic() + calmMs);
    },
  });
  while (world.violations.length === 0) {
    const problems = await findProblems();
    const ofRuns = world.objects(workflowRuns).map((flow) => progressProblem(world, flow));
    if ((problems.length === 0 && !ofRuns.some(Boolean)) || world.clock.monotonic() >= limit) {
      for (const problem of ofRuns)
        world.check("a run ends, or names something that can still happen", !problem, problem ?? "", "");
      for (const problem of problems) world.report("everything settles once nothing goes wrong", problem, "");
      return;
    }
    await runUntil(world, world.clock.monotonic() + lookEveryMs);
  }
}

/** Counts observed states, so that a test can check that the worlds are eventful enough. */
function counter(count: (key: string) => void): Rule {
  const saveOf = (status: unknown) => (status as PersistentWorkspaceStatus | undefined)?.save;
  const isRestored = (status: unknown) => Object.hasOwn(status ?? {}, "restoreTime");
  return {
    change({ object, previous }) {
      const save = saveOf(object.status);
      if (save?.archive && !saveOf(previous?.status)?.archive) count(`${object.kind} saved ${save.reason}`);
      if (isRestored(object.status) && !isRestored(previous?.status)) count(`${object.kind} restored`);
      const { phase, reason } = (object.status ?? {}) as { phase?: string; reason?: string };
      const before = (previous?.status ?? {}) as { phase?: string; reason?: string };
      if (phase === undefined || (phase === before.phase && reason === before.reason)) return;
      count([object.kind, phase, reason].filter((part) => part !== undefined).join(" "));
    },
  };
}
