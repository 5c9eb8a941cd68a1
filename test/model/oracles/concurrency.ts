import type { GroupFacts, GroupMember } from "#machines/concurrency/group.ts";
import type { ConcurrencyEvent } from "#machines/concurrency/machine.ts";
import { claims, isSameMessage, type Move, type Oracle, type Status } from "./oracle.ts";

/** A member that has started comes first, then a member that was allowed to start, and then the oldest member. */
function lineUpToOwn({ older, own, newer }: GroupFacts): GroupMember[] {
  const rank = ({ phase, isReserved }: GroupMember) => (phase !== "Pending" ? 0 : isReserved ? 1 : 2);
  const line = [older, own ?? [], newer].flat().sort((a, b) => rank(a) - rank(b));
  return own ? line.slice(0, line.findIndex(({ name }) => name === own.name) + 1) : line;
}

function aheadOf(group: GroupFacts): string | undefined {
  const together = lineUpToOwn(group);
  const fits = group.own && together.every(({ limit = 1 }) => together.length <= limit);
  return fits ? undefined : together[0]?.name;
}

function limitAdvice(group: GroupFacts, ownLimit: number): string {
  const together = lineUpToOwn(group);
  const lowest = Math.min(...together.map(({ limit = 1 }) => limit));
  const setter = together.findLast(({ limit = 1 }) => limit === lowest);
  return lowest === ownLimit
    ? `(limit: ${lowest}); to change the limit, edit concurrency.limit and replace the unfinished runs, which keep their limits`
    : `(limit: ${lowest}, set by ${setter?.name}); to use a limit of ${ownLimit}, stop the members with a lower limit, or wait for them to end`;
}

const leftoversOf = ({
  unfinished = [],
  workspaces = [],
  sinceRunDeletedMs,
  gracePeriodMs = 0,
}: GroupFacts): string[] => [
  ...unfinished,
  ...workspaces.flatMap(({ name, hasOwner, isDeleted }) => (hasOwner && !isDeleted ? [] : name)),
  ...(Number(sinceRunDeletedMs) < 10_000 + gracePeriodMs ? ["the programs"] : []),
];

function outcome(before: Status, sent: Move["event"]): [phase: string, message?: string] {
  const event = sent as ConcurrencyEvent;
  if (event.type === "SETTINGS_INVALID") return ["Cancelled", event.message];

  const group = `concurrency group "${before.group}"`;
  const first = aheadOf(event);
  const limit = event.own?.limit;
  const [leftover] = leftoversOf(event);
  // A member that has started keeps the others waiting until it ends.
  const hasStarted = before.phase === "InProgress";
  const end = hasStarted ? "Cancelling" : "Cancelled";
  if (event.enclosingGroups.includes(String(before.group))) {
    return [
      end,
      `the enclosing job or WorkflowRun is also in ${group}, so they would wait for each other forever; use a different group`,
    ];
  }

  if (
    !hasStarted &&
    !limit &&
    first &&
    before.queue === "max" &&
    event.older.filter(({ name }) => name !== first).length > 99
  ) {
    return [end, `100 runs and jobs are already waiting in ${group}, which is the limit`];
  }

  for (const { name, cancelInProgress, queue } of event.newer.toReversed()) {
    const bothWait = ![undefined, name].includes(first);
    if (cancelInProgress || (bothWait && !queue && !limit)) return [end, `superseded by ${name} in ${group}`];
  }

  if (hasStarted) return ["InProgress"];
  const trials = event.cycle?.filter(({ isTrial }) => isTrial);
  const victim = (trials?.length ? trials : event.cycle)?.toSorted((a, b) => a.joinOrder - b.joinOrder).at(-1);
  if (event.cycle && victim === event.cycle[0]) {
    const waits = [
      ...event.cycle.map((one) => `${one.name} waits for concurrency group "${one.group}"`),
      `${event.cycle[0]?.name} waits`,
    ];
    return [
      end,
      `deadlock: ${waits.join(", which is held while ")}; nest these groups in the same order in all workflows`,
    ];
  }

  if (first && limit) return ["Pending", `waiting for a free slot in ${group} ${limitAdvice(event, limit)}`];
  if (first) return ["Pending", `${first} is in progress in ${group}`];
  return leftover ? ["Pending", `waiting for ${leftover} of the previous member of ${group} to end`] : ["InProgress"];
}

function isHandled(before: Status, event: Move["event"]): boolean {
  const [phase, message] = outcome(before, event);
  return phase !== before.phase || message !== before.message || /previous member/.test(message ?? "");
}

export const concurrencyOracle: Oracle = {
  terminal: ["Cancelling", "Cancelled"],
  handles: { Pending: { SETTINGS_INVALID: true, GROUP_SEEN: isHandled }, InProgress: { GROUP_SEEN: isHandled } },
  leadsTo: { SETTINGS_INVALID: ["Cancelled"], GROUP_SEEN: ({ before, event }) => [outcome(before, event)[0]] },
  writersOf: () => ["controller"],
  check: ({ before, after, event }) =>
    claims({
      "a member keeps its group and its age": after.group === before.group && after.joinTime === before.joinTime,
      "only a deadlock has a reason":
        (after.reason === "ConcurrencyDeadlock") === /^deadlock|forever/.test(String(after.message)),
      "the message explains why the member is not in progress": isSameMessage(after.message, outcome(before, event)[1]),
    }),
};
