import type { ConcurrencyStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { groupsAnnotation } from "#api/workflows/concurrency-groups.ts";
import { watchGroups } from "#controllers/workflow-run/concurrency/groups.ts";
import { groupObservers, type ObservedGroup } from "#controllers/workflow-run/concurrency/observe-group.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import type { GroupFacts, GroupMember } from "#machines/concurrency/group.ts";
import { concurrencyMachine } from "#machines/concurrency/machine.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { timestamp } from "#util/time.ts";
import { alone, pending } from "../samples/concurrency.ts";
import { observerSituations, type Situation, testObservers } from "./situations.ts";

const namespace = "default";
const inGroup = { [annotations.shareGroup]: "a", ...groupsAnnotation(["group"]) };
const holds = { phase: "InProgress" } as const;

/** An API server, and the controller's view of its concurrency groups. */
class Cluster extends ControlPlane {
  #observe: ReturnType<typeof watchGroups> = () => [];

  restart(): Promise<void> {
    this.stopControllers();
    return this.start((_, informers) => {
      this.#observe = watchGroups(informers, this.clock, () => {});
      return [];
    });
  }

  /** Creates a WorkflowRun that joins its groups now, and lets a second pass. */
  async join(name: string, ...memberships: Partial<ConcurrencyStatus>[]): Promise<WorkflowRun> {
    const joined = { phase: "Pending", group: "group", joinTime: timestamp(this.clock.now()) } as const;
    const concurrency = memberships.map((membership) => ({ ...joined, ...membership }));
    const object = { metadata: { name, namespace }, spec: { workflowRef: { name: "ci" } } };
    const run = await this.create(workflowRuns, object, { phase: "Running", concurrency });
    await this.elapse(1000);
    return run;
  }

  /** Creates a Run that executes in the group. */
  async execute(name: string): Promise<void> {
    await this.create(runs, {
      metadata: { name, namespace, annotations: inGroup },
      spec: { runtime: "bash", source: { inline: "true" } },
    });
  }

  /** Observes the last membership of a WorkflowRun. */
  async observe(name: string): Promise<ObservedGroup | undefined> {
    await this.settle();
    const run = await this.client.of(workflowRuns).get({ name, namespace });
    return this.#observe(run, reconcileTime(this.clock.now())).at(-1);
  }
}

type Change = (cluster: Cluster) => Promise<unknown>;
const joins =
  (name: string, ...memberships: Partial<ConcurrencyStatus>[]): Change =>
  (cluster) =>
    cluster.join(name, ...memberships);
const member = (name: string, more?: Partial<GroupMember>) => pending(`WorkflowRun ${name}`, more);

/** Applies the changes in order, and observes the WorkflowRun `own`. */
async function after(
  changes: Change[],
  facts: Partial<GroupFacts>,
): Promise<Situation<typeof concurrencyMachine, ObservedGroup>> {
  const cluster = new Cluster();
  await cluster.restart();
  for (const change of changes) await change(cluster);
  const observed = await cluster.observe("own");
  cluster.stop();
  if (observed === undefined) throw new RangeError("the WorkflowRun is in no group");
  return () => ({ observed, reports: [{ ...alone, own: member("own"), ...facts }] });
}

const deletesRun =
  (agoMs: number): Change =>
  async (cluster) => {
    await cluster.execute("a");
    await cluster.client.of(runs).delete({ name: "a", namespace });
    await cluster.elapse(agoMs);
  };

const leavesWorkspace =
  (isDeleted: boolean): Change =>
  async (cluster) => {
    const { name, uid } = (await cluster.join("a")).metadata;
    const ownerReferences = [
      {
        apiVersion: `${workflowRuns.group}/${workflowRuns.version}`,
        kind: workflowRuns.kind,
        name,
        uid,
        controller: true,
      },
    ];
    const metadata = { name, namespace, annotations: inGroup, ownerReferences, finalizers: ["example.com/keep"] };
    await cluster.create(persistentWorkspaces, { metadata, spec: { runtime: "bash" } });
    if (isDeleted) await cluster.client.of(persistentWorkspaces).delete({ name, namespace });
  };

const own = joins("own", {});
const holder = joins("a", holds);
const older = [member("a", holds)];
const idle = { unfinished: [], workspaces: [] };
const workspace = { name: "PersistentWorkspace a", hasOwner: true };
const queue = Array.from({ length: 100 }, (_, n) => ({ job: `j${100 + n}` }));
const job = "deploy";
const jobOfOwn = "job deploy of WorkflowRun own";

testObservers("concurrency", {
  inputs: observerSituations(concurrencyMachine, groupObservers, {
    "the only member": await after([joins("a", { phase: "Cancelled" }), joins("b", { group: "other" }), own], idle),
    "the parent is in the group": await after([joins("own", holds, { job, joinTime: timestamp(4e12) })], {
      enclosingGroups: ["group"],
      older: [member("own", holds)],
      own: undefined,
    }),
    "an older member is in progress": await after([holder, own], { older }),
    "a newer member was allowed to start": await after(
      [joins("b", {}), (cluster) => cluster.observe("b"), joins("own", { joinTime: timestamp(0) })],
      { newer: [member("b", { isReserved: true })] },
    ),
    "Runs of a deleted member are left": await after(
      [own, (cluster) => cluster.execute("b"), (cluster) => cluster.execute("a")],
      { ...idle, unfinished: ["Run a", "Run b"] },
    ),
    "a deleted Run may still be executing": await after([own, deletesRun(9999)], { ...idle, sinceRunDeletedMs: 9999 }),
    "a deleted Run has had time to exit": await after([own, deletesRun(10_000)], {
      ...idle,
      sinceRunDeletedMs: 10_000,
    }),
    "the controller has restarted": await after([own, (cluster) => cluster.restart()], {
      ...idle,
      sinceRunDeletedMs: 0,
    }),
    "a workspace is kept": await after([own, leavesWorkspace(false)], {
      ...idle,
      workspaces: [{ ...workspace, isDeleted: false }],
    }),
    "a workspace is being deleted": await after([own, leavesWorkspace(true)], {
      ...idle,
      workspaces: [{ ...workspace, isDeleted: true }],
    }),
    "the member closes a cycle": await after(
      [joins("a", holds, { job, group: "other" }), joins("own", { ...holds, group: "other" }, { job })],
      {
        older,
        own: pending(jobOfOwn),
        enclosingGroups: ["other"],
        cycle: [
          { name: jobOfOwn, group: "group", joinOrder: 1 },
          { name: "job deploy of WorkflowRun a", group: "other", joinOrder: 0 },
        ],
      },
    ),
    "a newer member closes a cycle": await after(
      [joins("own", { ...holds, group: "other" }, { job }), joins("b", holds, { job, group: "other" })],
      {
        own: pending(jobOfOwn),
        newer: [member("b", holds)],
        enclosingGroups: ["other"],
        cycle: [
          { name: jobOfOwn, group: "group", joinOrder: 0 },
          { name: "job deploy of WorkflowRun b", group: "other", joinOrder: 1 },
        ],
      },
    ),
    "a newer member also waits": await after([holder, own, joins("b", {})], { older, newer: [member("b")] }),
    "a newer member queues": await after([holder, own, joins("b", { queue: "max" })], {
      older,
      newer: [member("b", { queue: "max" })],
    }),
    "a newer member cancels": await after([joins("own", holds), joins("b", { cancelInProgress: true })], {
      own: member("own", holds),
      newer: [member("b", { cancelInProgress: true })],
    }),
    "a group with a limit has a free slot": await after(
      [joins("a", { ...holds, limit: 3 }), joins("own", { limit: 2 })],
      {
        ...idle,
        older: [member("a", { ...holds, limit: 3 })],
        own: member("own", { limit: 2 }),
      },
    ),
    "100 members wait": await after([holder, joins("b", ...queue), own], {
      older: [...older, ...queue.map((each) => pending(`job ${each.job} of WorkflowRun b`))],
    }),
  }),
  sentBy: { SETTINGS_INVALID: "GroupMemberships.join, before the membership is stored" },
});
