import { expect, test } from "vitest";
import { Account } from "./account.ts";

const owner = { runUid: "u", attempt: 1 };
const sample = (pid: number, parent: number, cpuMs: number) => ({
  pid,
  parent,
  cpuMs,
  owner,
  writtenBytes: 0,
  threads: 1,
  memoryBytes: 0,
});

test.for([
  ["waited for its descendants", 115, 1115],
  ["was killed with its descendants", 10, 1110],
] as const)("CPU time counts once when a shell %s", ([, shellCpuMs, expected]) => {
  const account = new Account(owner, {}, []);
  const daemon = sample(9, 1, 1000);
  account.update([sample(3, 2, 10), sample(4, 3, 40), sample(5, 4, 60), daemon]);
  account.update([daemon], sample(3, 2, shellCpuMs));
  account.update([]);
  expect(account.usage.cpuMilliseconds).toBe(expected);
});
