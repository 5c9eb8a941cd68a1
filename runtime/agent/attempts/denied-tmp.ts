import type { Run } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { modeOf } from "#api/runs/spec.ts";
import type { AgentDeps } from "../deps.ts";
import { sharesIn } from "../sharing/background.ts";

/** Whether a Run must not use the files in /tmp. */
export function deniesTmp({ protectsTmp }: Pick<AgentDeps, "protectsTmp">, run: Run): boolean {
  const { metadata, spec } = run;
  if (!protectsTmp) return false;

  // Rolling upgrade from 0.6.0: earlier Runs of the same owner may have used /tmp on a shared Pod, so the owner decides.
  const ownerDecides = modeOf(spec) === "task" && sharesIn(run) !== undefined && metadata.ownerReferences !== undefined;
  return !ownerDecides || metadata.annotations?.[annotations.denyTmp] === "true";
}

/** The links in `/tmp/krt-*` lead to a GitHub job's own files. tmpfile(3) always uses /tmp. */
const tmpPath = /(?<![\w.])\/tmp(?![\w.-]|\/krt-)|\btmpfile\b/;
const denial = /denied|EACCES|not (create|open|write)|unable to/i;

/** Returns advice if a program's output shows that the program was denied access to /tmp. */
export function deniedTmpAdvice(output: string): string | undefined {
  if (!output.split("\n").some((line) => tmpPath.test(line) && denial.test(line))) return undefined;
  return "Runs that share a Pod cannot use files in /tmp, because they would overwrite each other's data. Write to $TMPDIR instead, or get a private /tmp with `isolation: Pod` or --isolated.";
}
