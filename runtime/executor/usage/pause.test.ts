import { expect, test } from "vitest";
import { Account } from "./account.ts";
import { pauseOnly } from "./pause.ts";
import type { ProcessSample } from "./sampler.ts";

const sample = (pid: number, mebibytes: number) =>
  ({ pid, parent: 1, cpuMs: 0, writtenBytes: mebibytes * 2 ** 20 }) as ProcessSample;

test.for([
  ["can run its trap", 0, []],
  ["is paused again if it keeps writing", 5, [2, 3]],
] as const)("a paused Run that is cancelled %s", ([, written, expected]) => {
  const stopped = new Set<number>();
  const signal = (pid: number, name: string) => (name === "SIGSTOP" ? stopped.add(pid).has(pid) : stopped.delete(pid));
  const account = new Account({ runUid: "run", attempt: 1 }, {}, []);
  account.update([sample(2, 100)]);
  const paused = pauseOnly([account], new Set(), { signal });
  expect([...stopped]).toEqual([2]);

  account.noteTermination();
  signal(2, "SIGCONT");
  account.update([sample(2, 100 + written), sample(3, 0)]);
  pauseOnly([account], paused, { signal });
  expect([...stopped]).toEqual(expected);
});
