import { expect, test } from "vitest";
import {
  ageOfExecutorIgnored,
  type Defect,
  exitCodesIgnored,
  historyIsLost,
  noCapacityFilter,
  recordsAreLost,
  recoveryIsLost,
  runsUnseenBySweep,
  workspacesRemovedAtStart,
} from "./defects.ts";
import { simulate } from "./simulate.ts";

/** The number of seeds to try until one shows the defect. */
const maxSeeds = 25;

interface InjectedDefect {
  readonly defect: Defect;
  readonly rule: string;
  /** The seed to try first. It has shown the defect before, but a code change may alter that. */
  readonly firstSeed: number;
}

const defects: Record<string, InjectedDefect> = {
  "a scheduler that does not check capacity": {
    defect: noCapacityFilter,
    rule: "capacity is never exceeded",
    firstSeed: 6,
  },
  "an agent that does not ask when its executor was started": {
    defect: ageOfExecutorIgnored,
    rule: "no attempt number starts twice",
    firstSeed: 1,
  },
  "an agent that takes every end for a good one": {
    defect: exitCodesIgnored,
    rule: "Succeeded means that the program exited with 0",
    firstSeed: 4,
  },
  "an agent that removes what Runs share": {
    defect: workspacesRemovedAtStart,
    rule: "files go only with their workspace",
    firstSeed: 6,
  },
  "an agent that treats every Run as deleted when it sweeps": {
    defect: runsUnseenBySweep,
    rule: "artifacts are deleted only when nothing refers to them",
    firstSeed: 6,
  },
  "a controller that does not take Runs away from lost Pods": {
    defect: recoveryIsLost,
    rule: "everything settles after the faults end",
    firstSeed: 4,
  },
  "a controller that does not record what it was asked for": {
    defect: recordsAreLost,
    rule: "what only an action can do was done by one",
    firstSeed: 1,
  },
  "a controller that does not store the history": {
    defect: historyIsLost,
    rule: "the history equals what happened",
    firstSeed: 1,
  },
};

test.each(Object.entries(defects))("detects %s", { timeout: 900_000 }, async (_, { defect, rule, firstSeed }) => {
  const broken = new Set<string>();
  const others = Array.from({ length: maxSeeds }, (_, index) => index + 1).filter((seed) => seed !== firstSeed);
  for (const seed of [firstSeed, ...others]) {
    if (broken.has(rule)) break;

    const { violations } = await simulate({ seed, defect });
    for (const violation of violations) broken.add(violation.rule);
  }

  expect([...broken]).toContain(rule);
});
