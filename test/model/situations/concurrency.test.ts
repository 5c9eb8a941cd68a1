import { groupSeenBy } from "#controllers/workflow-run/concurrency/groups.ts";
import type { Member } from "#controllers/workflow-run/concurrency/members.ts";
import { type GroupSeen, groupObservers } from "#controllers/workflow-run/concurrency/observe-group.ts";
import { type ConcurrencyEvent, concurrencyMachine } from "#machines/concurrency/machine.ts";
import { timestamp } from "#util/time.ts";
import { alone } from "../samples/concurrency.ts";
import { observed, type Situation, testObservers } from "./situations.ts";

function member(name: string, second: number, more: Partial<Member> = {}): Member {
  const run = { metadata: { name, uid: name }, spec: {} };
  return { run, phase: "Pending", group: "group", joinTime: timestamp(second * 1000), ...more };
}

const own = member("own", 200);
const older = member("a", 1, { phase: "InProgress", job: "deploy" });
const first = "job deploy of WorkflowRun a";
const name = "WorkflowRun b";

/** It is the turn of the oldest member. */
function group(
  members: Member[],
  facts: Partial<Extract<ConcurrencyEvent, { type: "GROUP_SEEN" }>> = {},
  more: Partial<GroupSeen> = {},
): Situation<typeof concurrencyMachine, GroupSeen> {
  return () => ({
    seen: { ...groupSeenBy(own, members, members[0], facts.enclosingGroups ?? []), ...more },
    reports: [{ ...alone, ...facts }],
  });
}

testObservers("concurrency", {
  inputs: observed(concurrencyMachine, groupObservers, {
    "the only member": group([own]),
    "the parent is in the group": group([], { enclosingGroups: ["group"] }),
    "an older member is in progress": group([older, own], { first }),
    "a Run of a deleted member is left": group([own], { leftover: "Run a" }, { leftover: "Run a" }),
    "the member closes a cycle": group(
      [older, own],
      {
        first,
        cycle: [
          { name: "WorkflowRun own", group: "group" },
          { name, group: "other" },
        ],
      },
      { cycle: [own, member("b", 2, { group: "other" })] },
    ),
    "a newer member also waits": group([older, own, member("b", 201)], { first, newer: [{ name }] }),
    "a newer member queues": group([older, own, member("b", 201, { queue: "max" })], {
      first,
      newer: [{ name, queue: "max" }],
    }),
    "a newer member cancels": group([own, member("b", 201, { cancelInProgress: true })], {
      newer: [{ name, cancelInProgress: true }],
    }),
    "100 members wait": group([older, ...Array.from({ length: 100 }, (_, n) => member(`m${n}`, 2 + n)), own], {
      first,
      waitingAhead: 100,
    }),
  }),
  sentBy: { SETTINGS_INVALID: "GroupMemberships.join, before the membership is stored" },
});
