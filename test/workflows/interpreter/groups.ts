import type { Environment, Member } from "./state.ts";

interface Concurrency {
  readonly group?: string;
  readonly queue?: "max";
  readonly "cancel-in-progress"?: boolean;
}

/** Adds a member to the end of a group's line. The first member of the line is in progress. */
export function joinGroup({ groups, applied }: Environment, concurrency: unknown = {}): Member {
  const policy = (typeof concurrency === "string" ? { group: concurrency } : concurrency) as Concurrency;
  const line = groups.get(policy.group ?? "") ?? [];
  if (policy.group !== undefined) groups.set(policy.group, line);
  if (line.length > 0) applied.add("concurrency: a member waits");
  for (const other of policy.queue === "max" ? [] : line.slice(policy["cancel-in-progress"] ? 0 : 1)) {
    other.isReplaced = true;
    applied.add("concurrency: a member is replaced");
  }
  const member: Member = {
    isReplaced: false,
    hasTurn: () => line[0] === member,
    leave: () => line.splice(line.indexOf(member), 1),
  };
  line.push(member);
  return member;
}
