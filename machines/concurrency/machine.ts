import { setup } from "xstate";
import { ConcurrencyStatus } from "#api/kinds/workflow-run.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stay } from "../lib/observe.ts";
import { stored } from "../lib/persist.ts";
import { clip } from "../lib/text.ts";
import { write } from "../lib/write.ts";
import {
  type GroupFacts,
  type GroupMember,
  isNewestInCycle,
  leftoverIn,
  limiterIn,
  memberAhead,
  successorIn,
  waitingAhead,
} from "./group.ts";

/** The workflow-run controller sends every event. */
export type ConcurrencyEvent =
  /** The group's name or the queue setting has no valid value. */
  | { type: "SETTINGS_INVALID"; message: string }
  /** The other members of the group. */
  | ({ type: "GROUP_SEEN" } & GroupFacts);

/** The number of members that can wait in a group with `queue: max`, as on GitHub. */
const maxQueued = 100;

type Fields = Omit<ConcurrencyStatus, "phase">;

const setMessage = (fields: Fields, { message }: { message: string }): Fields => ({
  ...fields,
  message: clip(message),
});
const proceed = ({ message: _, ...fields }: Fields): Fields => fields;

/** Whether an enclosing job or run is in the same group, in which case each would wait for the other. */
export const isDeadlocked = ({ group }: Fields, enclosingGroups: readonly string[]): boolean =>
  enclosingGroups.includes(group);

export const isReplaced = (group: GroupFacts): boolean => successorIn(group) !== undefined;

const describeGroup = ({ group }: Pick<Fields, "group">) => `concurrency group "${group}"`;

/** Names the limit that applies to a waiting member, and how to change it. */
export function slotMessage(member: Pick<Fields, "group">, limit: number, limiter: GroupMember | undefined): string {
  const wait = `waiting for a free slot in ${describeGroup(member)}`;
  if (limiter === undefined)
    return `${wait} (limit: ${limit}); to change the limit, edit concurrency.limit and replace the unfinished runs, which keep their limits`;
  return `${wait} (limit: ${limiter.limit ?? 1}, set by ${limiter.name}); to use a limit of ${limit}, stop the members with a lower limit, or wait for them to end`;
}

function wait(fields: Fields, group: GroupFacts): Fields {
  const first = memberAhead(group);
  // Naming the first member would rewrite the status of every member in a long queue whenever the queue advances.
  if (first !== undefined && group.own?.limit !== undefined)
    return setMessage(fields, { message: slotMessage(fields, group.own.limit, limiterIn(group)) });

  const message =
    first === undefined
      ? `waiting for ${leftoverIn(group)} of the previous member of ${describeGroup(fields)} to end`
      : `${first} is in progress in ${describeGroup(fields)}`;
  return setMessage(fields, { message });
}

const isNewWait = (fields: Fields, group: GroupFacts) => fields.message !== wait(fields, group).message;

const awaitsPreviousWork = (group: GroupFacts) => memberAhead(group) === undefined && leftoverIn(group) !== undefined;

function breakCycle(fields: Fields, { cycle = [] }: GroupFacts): Fields {
  const waits = cycle
    .map((member) => `${member.name} waits for ${describeGroup(member)}, which is held while`)
    .join(" ");
  const message = `deadlock: ${waits} ${cycle[0]?.name} waits; nest these groups in the same order in all workflows`;
  return setMessage({ ...fields, reason: "ConcurrencyDeadlock" }, { message });
}

const overflow = (fields: Fields): Fields =>
  setMessage(fields, {
    message: `${maxQueued} runs and jobs are already waiting in ${describeGroup(fields)}, which is the limit`,
  });

function cancel(fields: Fields, group: GroupFacts): Fields {
  if (!isDeadlocked(fields, group.enclosingGroups))
    return setMessage(fields, { message: `superseded by ${successorIn(group)?.name} in ${describeGroup(fields)}` });

  const message = `the enclosing job or WorkflowRun is also in ${describeGroup(fields)}, so they would wait for each other forever; use a different group`;
  return setMessage({ ...fields, reason: "ConcurrencyDeadlock" }, { message });
}

/** The state of a WorkflowRun or a job in its concurrency group. */
export const concurrencyMachine = setup({
  types: {} as StoredTypes<Fields, ConcurrencyEvent>,
  guards: {
    /** An enclosing job or run is in the same group. */
    parentIsInSameGroup: ({ context }, { enclosingGroups }: GroupFacts) =>
      isDeadlocked(context.status, enclosingGroups),
    /** The member specifies `queue: max` without a `limit` and has to wait, but the queue is full. */
    queueIsFull: ({ context }, group: GroupFacts) =>
      memberAhead(group) !== undefined &&
      context.status.queue === "max" &&
      group.own?.limit === undefined &&
      waitingAhead(group) >= maxQueued,
    /**
     * A newer member specifies cancel-in-progress, or both members wait without a `limit` and the newer member does not
     * specify `queue: max`.
     */
    newerMemberReplacesIt: (_, group: GroupFacts) => isReplaced(group),
    /** A newer member replaces this member, or an enclosing job or run turns out to be in the same group. */
    replacedOrDeadlocked: ({ context }, group: GroupFacts) =>
      isReplaced(group) || isDeadlocked(context.status, group.enclosingGroups),
    /** Several members wait for each other's groups, and this member joined last. Trials count as joining last. */
    isNewestInCycle: (_, group: GroupFacts) => isNewestInCycle(group),
    /** The work of a previous member may still be executing, and the status does not name that work yet. */
    previousWorkIsUnreported: ({ context }, group: GroupFacts) =>
      awaitsPreviousWork(group) && isNewWait(context.status, group),
    /**
     * A previous member has left an unfinished child or an abandoned workspace, or a Run was deleted less than 10
     * seconds ago.
     */
    previousWorkMayBeRunning: (_, group: GroupFacts) => awaitsPreviousWork(group),
    /**
     * This member and all members ahead of it can be in progress together, within each member's limit. The default
     * limit is 1.
     */
    groupHasFreeSlot: (_, group: GroupFacts) => memberAhead(group) === undefined,
    /** The status does not name what the member is waiting for yet. */
    waitMessageChanged: ({ context }, group: GroupFacts) => isNewWait(context.status, group),
  },
}).createMachine({
  id: "concurrency",
  description:
    "In a concurrency group, at most `limit` runs or jobs are in progress. By default, one is in progress and one is pending. Each member leaves the group when it finishes.",
  context: { status: { group: "", joinTime: "" } },
  initial: "Pending",
  states: {
    Pending: {
      description: "The run or job is ready to start and is waiting for its turn.",
      on: {
        SETTINGS_INVALID: {
          target: "Cancelled",
          actions: write(setMessage),
          description: "The run or job cannot join a group, because its concurrency settings are invalid.",
          meta: { writer: "controller" },
        },
        GROUP_SEEN: [
          {
            guard: { type: "parentIsInSameGroup", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(cancel),
            description: "The run or job would have to wait for its own parent.",
            meta: { writer: "controller", reason: "ConcurrencyDeadlock" },
          },
          {
            guard: { type: "queueIsFull", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(overflow),
            description: "Too many runs and jobs are already waiting.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "newerMemberReplacesIt", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(cancel),
            description: "The run or job was replaced by a newer one in the group.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "isNewestInCycle", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(breakCycle),
            description: "The run or job is cancelled to break a deadlock. The message names the cycle.",
            meta: { writer: "controller", reason: "ConcurrencyDeadlock" },
          },
          {
            guard: { type: "previousWorkIsUnreported", params: ({ event }) => event },
            actions: write(wait),
            description: "The status message names the work of a previous member that has to end first.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "previousWorkMayBeRunning", params: ({ event }) => event },
            actions: stay,
            description: "The group is not free until the work of its previous members has ended.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "groupHasFreeSlot", params: ({ event }) => event },
            target: "InProgress",
            actions: write(proceed),
            description: "The run or job is next in line, and the group is below its limit.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "waitMessageChanged", params: ({ event }) => event },
            actions: write(wait),
            description: "The status message shows what the run or job is waiting for.",
            meta: { writer: "controller" },
          },
        ],
      },
    },
    InProgress: {
      description: "The run or job is in progress. It keeps its slot in the group until it finishes.",
      on: {
        GROUP_SEEN: {
          guard: { type: "replacedOrDeadlocked", params: ({ event }) => event },
          target: "Cancelling",
          actions: write(cancel),
          description: "A newer run or job in the group specifies cancel-in-progress.",
          meta: { writer: "controller" },
        },
      },
    },
    Cancelling: {
      tags: ["terminal"],
      description: "The run or job is being stopped. The next run or job in the group waits until cleanup is complete.",
    },
    Cancelled: { tags: ["terminal"], description: "The run or job is cancelled before it starts." },
  },
});

/** Converts between the statechart's state and the stored status. */
export const { restore: restoreConcurrency, toStatus: concurrencyStatus } = stored(
  concurrencyMachine,
  ConcurrencyStatus,
);

/** Returns the status of a member that has just joined its group. */
export const newMembership = (fields: Fields): ConcurrencyStatus => ({ ...fields, phase: "Pending" });
