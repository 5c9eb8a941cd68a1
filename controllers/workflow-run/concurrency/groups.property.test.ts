/** Checks how the members of concurrency groups are ordered, woken and found in a deadlock, on random clusters. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ConcurrencyStatus, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { isNewestInCycle } from "#machines/concurrency/group.ts";
import { slotMessage } from "#machines/concurrency/machine.ts";
import { Caches, named, ownedBy } from "#test/support/caches.ts";
import { forAll, oneOf, rarely, type ValueOf } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { watchGroups } from "./groups.ts";
import { byAge, membersOf } from "./members.ts";
import { groupFacts, memberFacts } from "./observe-group.ts";

const start = Date.parse("2026-01-01T00:00:00Z");
const at = (seconds: number) => timestamp(start + seconds * 1000);

function runOf(name: string, concurrency: ConcurrencyStatus[], more: Partial<WorkflowRunStatus> = {}): WorkflowRun {
  return { metadata: named(name), spec: {}, status: { phase: "Running", concurrency, ...more } };
}

/** Returns the observer of the groups, and the names of the runs that it wakes from now on. */
function watch({ informers, clock }: Caches) {
  const woken = new Set<string>();
  const observe = watchGroups(informers, clock, ({ metadata }) => woken.add(metadata.name));
  return { woken, groupsOf: (run: WorkflowRun) => observe(run, reconcileTime(clock.now())) };
}

const arrivals = fc.uniqueArray(
  fc.record({
    run: oneOf("a", "b"),
    instance: oneOf(undefined, undefined, 2, 10, 100),
    joined: oneOf(1, 1.5, 2, 3),
    created: oneOf(0, 1, 2),
    attempt: oneOf(1, 1, 2),
    phase: oneOf("Pending", "Pending", "InProgress", "Cancelling", "Cancelled"),
    isDeleted: rarely,
  }),
  { selector: ({ run, instance }) => `${run}/${instance}`, maxLength: 6, size: "max" },
);

test("members are ordered by the second in which they arrived, and the first attempt of a run arrives when it is created", () =>
  forAll(arrivals, 300, (list) => {
    const members = list.flatMap(({ run, instance, joined, created, attempt, phase, isDeleted }, index) => {
      const membership = {
        group: `${index}`,
        phase,
        joinTime: at(joined),
        ...(instance && { job: `job.${instance}` }),
      };
      const metadata = named(run, { creationTimestamp: at(created), ...(isDeleted && { deletionTimestamp: at(9) }) });
      return membersOf({ ...runOf(run, [membership], { attempt }), metadata });
    });

    const rank = ({ run, instance, joined, created, attempt }: (typeof list)[number]) =>
      [
        Math.floor(instance === undefined && attempt === 1 ? created : joined),
        2 * joined,
        run,
        1000 + (instance ?? 999),
      ].join();
    const expected = list
      .filter(({ phase, isDeleted }) => phase !== "Cancelled" && !(isDeleted && phase === "Pending"))
      .sort((a, b) => rank(a).localeCompare(rank(b)));
    expect(members.sort(byAge).map(({ group }) => list[Number(group)])).toEqual(expected);
  }));

const groups = oneOf("a", "b", "c");

/** Each run holds one group. A job of the run, or a run that it has called, may wait for another group. */
const contests = fc.record({
  wideGroups: fc.subarray(["a", "b", "c"]),
  runs: fc.array(
    fc.record({
      holds: groups,
      wants: fc.option(groups, { nil: undefined, freq: 8 }),
      isTrial: oneOf(false, false, false, false, true),
      waiter: oneOf("job", "job", "called run", "job of a called run", "abandoned called run", "cleanup job"),
    }),
    { minLength: 3, maxLength: 6 },
  ),
});

type Contestant = ValueOf<typeof contests>["runs"][number] & { readonly name: string; readonly joined: number };

/** Adds the objects of a contestant, and returns the run that has its waiting member. */
function addContestant(caches: Caches, contestant: Contestant, limitOf: (group: string) => number): WorkflowRun {
  const { name, holds, wants, isTrial, waiter, joined } = contestant;
  const member = (group: string) => ({ group, queue: "max", ...(limitOf(group) > 1 && { limit: 2 }) }) as const;
  const held = { ...member(holds), phase: "InProgress", joinTime: at(0) } as const;
  const job = waiter.includes("job") ? { job: "deploy" } : {};
  const waiting = wants ? [{ ...member(wants), ...job, phase: "Pending", joinTime: at(joined) } as const] : [];
  const spec = isTrial ? { trial: {} } : {};
  if (waiter === "job") return caches.put("workflowRuns", { ...runOf(name, [held, ...waiting]), spec });

  const isNeeded = waiter === "called run" || waiter === "job of a called run";
  const call = { phase: isNeeded ? "Running" : "Stopping", workflowRunName: `${name}-called` } as const;
  caches.put("workflowRuns", { ...runOf(name, [{ ...held, job: "call" }], { jobs: { call } }), spec });
  return caches.put("workflowRuns", {
    ...runOf(name, waiting, waiter === "cleanup job" ? { phase: "Stopping" } : {}),
    metadata: named(call.workflowRunName, { ...ownedBy(name), labels: { [labels.job]: "call" } }),
    spec,
  });
}

/** Lets every run finish that can, and returns the waiters that remain. */
function stuckAmong(waiters: readonly Contestant[], limitOf: (group: string) => number): readonly Contestant[] {
  const isFull = (group = "") => waiters.filter(({ holds }) => holds === group).length >= limitOf(group);
  const stuck = waiters.filter(({ wants }) => isFull(wants));
  return stuck.length === waiters.length ? stuck : stuckAmong(stuck, limitOf);
}

function waitsForItself(waiter: Contestant, stuck: readonly Contestant[]): boolean {
  const awaited = new Set([waiter.wants]);
  for (const group of awaited) for (const { holds, wants } of stuck) if (holds === group) awaited.add(wants);
  return stuck.includes(waiter) && awaited.has(waiter.holds);
}

test("the newest member of each deadlock is cancelled, unless a slot will become free", () =>
  forAll(contests, 400, ({ wideGroups, runs }) => {
    const limitOf = (group: string) => (wideGroups.includes(group) ? 2 : 1);
    const contestants = runs
      .map((run, n) => ({ ...run, name: `run-${n}`, joined: ((n * 3) % 7) + 1 }))
      .filter(({ holds }, n) => runs.slice(0, n).filter((run) => run.holds === holds).length < limitOf(holds));
    const caches = new Caches();
    const objects = contestants.map((contestant) => addContestant(caches, contestant, limitOf));
    const { groupsOf, woken } = watch(caches);

    const victims: Contestant[] = [];
    const waiters = contestants
      .filter(({ holds, wants = holds, waiter }) => wants !== holds && waiter !== "abandoned called run")
      .sort((a, b) => Number(a.isTrial) - Number(b.isTrial) || a.joined - b.joined);
    for (const [n, waiter] of waiters.entries()) {
      const stuck = stuckAmong(
        waiters.slice(0, n + 1).filter((older) => !victims.includes(older)),
        limitOf,
      );
      if (waitsForItself(waiter, stuck)) victims.push(waiter);
    }

    const cycles = objects.map((run) => groupsOf(run).map(groupFacts).find(isNewestInCycle)?.cycle);
    expect(cycles.map((cycle) => cycle && [cycle[0]?.group, cycle.at(-1)?.group])).toEqual(
      contestants.map((each) => (victims.includes(each) ? [each.wants, each.holds] : undefined)),
    );
    caches.put("workflowRuns", runOf("unrelated", [{ group: "other", phase: "Pending", joinTime: at(9) }]));
    const victimRuns = objects.filter((_, n) => cycles[n] !== undefined).map(({ metadata }) => metadata.name);
    expect(woken).toEqual(new Set(["unrelated", ...victimRuns]));
  }));

const queues = fc.record({
  limit: oneOf(undefined, 1, 2, 2),
  waiters: fc.array(
    fc.record({ showsWait: oneOf(true, true, false), cancels: oneOf(false, false, false, false, false, true) }),
    {
      maxLength: 4,
    },
  ),
  change: oneOf("ends", "is deleted", "begins to stop", "makes progress"),
});

test("a change of a holder wakes every member of its group, except in a queue with a limit where nothing is due", () =>
  forAll(queues, 300, ({ limit, waiters, change }) => {
    const caches = new Caches();
    const member = { group: "deploy", ...(limit && { limit }) };
    const holding = [{ ...member, phase: "InProgress", joinTime: at(0) } as const];
    const holders = ["first", "second"]
      .slice(0, limit ?? 1)
      .map((name) => caches.put("workflowRuns", runOf(name, holding)));
    for (const [n, { showsWait, cancels }] of waiters.entries()) {
      const message = showsWait ? slotMessage(member, limit ?? 1, undefined) : "";
      const waiting = { ...member, phase: "Pending", joinTime: at(n + 1), message, cancelInProgress: cancels } as const;
      caches.put("workflowRuns", runOf(`waiter-${n}`, [waiting]));
    }

    const { woken } = watch(caches);
    const changes = {
      ends: () => caches.put("workflowRuns", runOf("first", [])),
      "is deleted": () => caches.remove("workflowRuns", runOf("first", [])),
      "begins to stop": () => caches.put("workflowRuns", runOf("first", holding, { phase: "Stopping" })),
      "makes progress": () => caches.put("workflowRuns", runOf("first", holding, { message: "progress" })),
    };
    changes[change]();

    const hasLeft = change === "ends" || change === "is deleted";
    const wakesAll = limit === undefined || waiters.some(({ cancels }) => cancels);
    const expected = [
      ...(wakesAll ? holders.slice(Number(hasLeft)).map(({ metadata }) => metadata.name) : []),
      ...waiters.flatMap(({ showsWait }, n) => (wakesAll || !showsWait || (hasLeft && n === 0) ? `waiter-${n}` : [])),
    ];
    expect(woken).toEqual(new Set(change === "makes progress" ? [] : expected));
  }));

const policies = fc.record(
  { cancelInProgress: oneOf(true), queue: oneOf("max"), limit: oneOf(1, 2), isReserved: oneOf(true) },
  { requiredKeys: [], noNullPrototype: true },
);

test("the facts of a member are its policy, and whether it is a trial", () =>
  forAll(fc.tuple(policies, fc.boolean()), 50, ([policy, isTrial]) => {
    const run = { metadata: named("ci"), spec: isTrial ? { trial: {} } : {} };
    const facts = memberFacts({ ...policy, run, group: "deploy", phase: "Pending", joinTime: at(0) });
    expect(facts).toStrictEqual({ name: "WorkflowRun ci", phase: "Pending", ...policy, ...(isTrial && { isTrial }) });
  }));
