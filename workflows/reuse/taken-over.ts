/** Describes how a run relates to the reused run, apart from the decisions about its jobs. */

import { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import { boundOf } from "#api/schema/kind.ts";
import { jsonEqual } from "#util/json.ts";
import { givenInputs } from "../inputs/run-inputs.ts";
import { storedSources } from "../source/source.ts";
import { isSameSource, sourceOf } from "./compare-job.ts";
import type { RunPair } from "./run-pair.ts";

export function takenOver(pair: RunPair): Pick<ReuseStatus, "inheritedInputs" | "changedFiles" | "sameSource"> {
  const { source } = pair;
  const inheritedInputs = inheritedInputsOf(pair).slice(0, boundOf(ReuseStatus.properties.inheritedInputs));
  return {
    ...(inheritedInputs.length > 0 && { inheritedInputs }),
    ...(source.files.length > 0 && { changedFiles: [...source.files] }),
    ...(hasSameSources(pair) && { sameSource: true }),
  };
}

function hasSameSources({ current, earlier }: RunPair): boolean {
  const [before, after] = [earlier, current].map(({ plan }) =>
    storedSources("", plan).map(({ artifact }) => artifact.digest),
  );
  return isSameSource(sourceOf(earlier), sourceOf(current)) && jsonEqual(before, after);
}

function inheritedInputsOf({ current, earlier }: RunPair): string[] {
  const before = givenInputs(earlier.run);
  return Object.entries(givenInputs(current.run))
    .filter(([name, value]) => Object.hasOwn(before, name) && jsonEqual(before[name], value))
    .map(([name]) => name);
}
