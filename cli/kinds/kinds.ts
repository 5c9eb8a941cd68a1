/**
 * The kinds as `krt` presents them. The verbs derive their behavior from each kind's record, so this table lists only
 * the exceptions. Every command loads it, so it must import the code of a kind lazily.
 */
import { isBatchDone } from "#api/batches/children.ts";
import { type KindRecord, kindRecords } from "#api/kind-records.ts";
import type { Run } from "#api/kinds/run.ts";
import { functions, workflowRuns } from "#api/resources.ts";
import { runPhases } from "#api/runs/phases.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { suggestion } from "../closest.ts";
import { kindByName, nameOfKind, sessionName } from "../cluster/object-name.ts";
import { CliError } from "../errors.ts";
import type { CliKind } from "./types.ts";

function kindOf(record: KindRecord, exceptions: Partial<CliKind> = {}): CliKind {
  const { conditions } = record;
  const name = nameOfKind(record);
  return {
    ...name,
    record,
    command: name.word,
    goal:
      "Finished" in conditions
        ? { isFinished: ({ status }: Run) => isTerminal(status?.phase) }
        : { condition: Object.keys(conditions)[0] },
    ...exceptions,
  };
}

const run = () => import("./run.ts");
const workflowRun = () => import("./workflow-run.ts");
const functionVerbs = () => import("../functions/verbs.ts");

const runs = kindOf(kindRecords.runs, {
  // `krt run list` runs a program that is named `list`.
  command: "runs",
  phases: runPhases,
  describe: run,
  logs: run,
});

/** The functions that are a single Run, without the replicas of Functions. */
export const functionRuns: CliKind = {
  ...runs,
  title: "Function",
  word: "function",
  goal: { condition: "Ready" },
  includes: ({ metadata, spec }: Run) =>
    spec.mode?.function !== undefined && !metadata.ownerReferences?.some(({ kind }) => kind === functions.kind),
};

export const kinds: Readonly<Record<keyof typeof kindRecords | "sessions", CliKind>> = {
  runs,
  sessions: {
    ...runs,
    ...sessionName,
    command: "session",
    logs: "The output of a command goes to its client. To follow a running command, use `krt session attach NAME`.",
    includes: ({ spec }: Run) => spec.mode?.session !== undefined,
    columns: async () => ({ columns: (await import("../sessions/columns.ts")).sessionColumns }),
  },
  workflowruns: kindOf(kindRecords.workflowruns, { command: "workflow", describe: workflowRun, logs: workflowRun }),
  workflows: kindOf(kindRecords.workflows, {
    twin: workflowRuns,
    describe: () => import("./workflow.ts"),
    logs: "Find a run with `krt workflow list --workflow NAME`, and pass its name to `krt workflow logs`.",
  }),
  functions: kindOf(kindRecords.functions, { describe: functionVerbs, logs: functionVerbs, fallback: functionRuns }),
  batches: kindOf(kindRecords.batches, {
    goal: { isFinished: isBatchDone },
    describe: () => import("../batches/verbs.ts"),
    logs: "Use `krt batch results NAME` for the output of its items.",
  }),
  runtimes: kindOf(kindRecords.runtimes, {
    // Unlike Available, this condition is false during a rollout.
    goal: { condition: "Ready" },
    logs: "Use `kubectl logs -l kruntimes.io/runtime=NAME --all-containers` for the logs of its Pods.",
  }),
  persistentworkspaces: kindOf(kindRecords.persistentworkspaces),
  sessionsnapshots: kindOf(kindRecords.sessionsnapshots, {
    columns: async () => ({ columns: (await import("../sessions/columns.ts")).snapshotColumns }),
  }),
  actions: kindOf(kindRecords.actions),
  workflowactions: kindOf(kindRecords.workflowactions),
};

export function findKind(text: string): CliKind | undefined {
  const word = kindByName(text)?.word;
  return Object.values(kinds).find((kind) => kind.word === word);
}

/** @throws CliError if no kind has this name */
export function requireKind(word: string): CliKind {
  const kind = findKind(word);
  if (kind !== undefined) return kind;

  const words = Object.values(kinds).map((one) => one.word);
  throw new CliError(`unknown kind "${word}"`, {
    advice: suggestion(word, words) ?? `Valid kinds: ${words.join(", ")}. For other kinds, use kubectl.`,
  });
}
