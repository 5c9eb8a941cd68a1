/** The verbs that differ for WorkflowRuns. */

import { callerOf } from "#api/artifacts/expiry.ts";
import { kindRecords } from "#api/kind-records.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { unknownUser } from "#api/kubernetes/identity.ts";
import type { RunLogOptions } from "#sdk/logs/logs.ts";
import { printable } from "#sdk/text.ts";
import { renderTree, type TreeOptions } from "#sdk/workflows/tree.ts";
import { readUsedRuns } from "#sdk/workflows/used-runs-watch.ts";
import type { RunTree } from "#sdk/workflows/watch-run.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { debugHint } from "../cluster/debug-hint.ts";
import { readJobOrder } from "../cluster/follow-workflow.ts";
import { approvalAdvice, nextCommand, wasRejected, whereWorkContinues } from "../cluster/next-command.ts";
import { readExecLines } from "../cluster/workflow-execs.ts";
import { readFailureLines } from "../cluster/workflow-failures.ts";
import { readGateLines } from "../cluster/workflow-gates.ts";
import { readInputLines } from "../cluster/workflow-inputs.ts";
import { showWorkflowLogs } from "../cluster/workflow-logs.ts";
import type { ExitCode } from "../exit-codes.ts";
import { describeObject, section, table } from "../output/describe.ts";
import { sourceLines } from "../output/source-lines.ts";
import { stuckJobs, stuckLines, stuckParagraph } from "../progress/stuck.ts";
import { reuseAdvice } from "../reuse/command-line.ts";
import { planLines } from "../reuse/plan-lines.ts";
import { explanationLines } from "../summary/summary.ts";
import type { VerbFlags } from "./types.ts";

export const logs = (
  name: string,
  options: RunLogOptions,
  { timestamps, job, failed }: VerbFlags,
  cluster: ClusterContext,
): Promise<ExitCode> => showWorkflowLogs(name, options, { timestamps: timestamps === true, job, failed }, cluster);

export async function describe(run: WorkflowRun, cluster: ClusterContext): Promise<string[]> {
  const runTree = { run, used: await readUsedRuns(run, cluster) };
  const summary = describeObject(kindRecords.workflowruns, run, cluster.clock.now());
  return [
    // The general advice is about errors, and a rejection is not an error.
    ...(wasRejected(runTree) ? summary.filter((line) => !line.startsWith("Advice:")) : summary),
    ...section("Jobs", await detailLines(runTree, cluster)),
    ...section("Moves", jobMoveLines(run)),
    ...section("Actions", actionLines(run)),
    ...section("Exec commands", await readExecLines(run, cluster)),
    ...section("Lifecycle", (await import("../explain/state.ts")).statechartLines("WorkflowRun", run)),
  ];
}

function jobMoveLines({ status }: WorkflowRun): string[] {
  const rows = Object.entries(status?.jobs ?? {}).flatMap(([id, { moves = [], cannotMove }]) => [
    ...moves.map(({ reason, saveTime, restoreTime = "", previousImage }) => [
      id,
      ...[saveTime, restoreTime].map((time) => time.replace(/\.\d+/, "")),
      restoreTime && previousImage ? `${reason}; the image was ${previousImage}` : reason,
    ]),
    ...(cannotMove ? [[id, "", "", `cannot move: ${cannotMove}`]] : []),
  ]);
  return table(
    ["JOB", "SAVED", "RESTORED", "DETAILS"],
    rows.map((row) => row.map(printable)),
  );
}

function actionLines({ status }: WorkflowRun): string[] {
  const rows = (status?.actionHistory ?? []).map(
    ({ at, attempt, action, user = unknownUser, gates = "", jobs, changedInputs, fromFailedStep, message }) =>
      [
        at.replace(/\.\d+/, ""),
        String(attempt),
        action,
        user,
        [changedInputs ? "changed inputs" : fromFailedStep ? "from the failed step" : (jobs ?? gates), message]
          .filter(Boolean)
          .join(": ")
          .replace(/\s+/g, " "),
      ].map(printable),
  );
  return table(["TIME", "ATTEMPT", "ACTION", "USER", "DETAILS"], rows);
}

/** Returns the tree of a run's jobs, followed by its plan, its inputs, its waiting gates, its stuck jobs and its failures. */
export async function treeLines(run: WorkflowRun, { expand }: VerbFlags, cluster: ClusterContext): Promise<string[]> {
  const runTree = { run, used: await readUsedRuns(run, cluster) };
  const lines = await jobLines(runTree, { foldMatrices: expand !== true }, cluster);
  const failures = await readFailureLines(runTree, cluster);
  const stuck = stuckJobs({ workflowRuns: [run], used: runTree.used, runs: [] });
  return [
    ...lines,
    ...stuckParagraph(stuckLines(stuck), cluster.env.out),
    ...explanationLines({ failures, nextCommand: await nextCommand(runTree, cluster) }, cluster.env.out),
  ];
}

/** Like {@link treeLines}, with every message, the digests, the sources and all ways to continue. */
async function detailLines(runTree: RunTree, cluster: ClusterContext): Promise<string[]> {
  const { run } = runTree;
  const lines = await jobLines(runTree, { foldMatrices: true, detail: "all" }, cluster);
  const failures = await readFailureLines(runTree, cluster);
  return [...lines, ...[sourceLines(run), failures, await nextSteps(runTree, cluster)].flatMap(paragraph)];
}

async function jobLines(
  { run, used }: RunTree,
  options: Pick<TreeOptions, "foldMatrices" | "detail">,
  cluster: ClusterContext,
): Promise<string[]> {
  const { clock, out } = cluster.env;
  const order = await readJobOrder(run, cluster);
  return [
    ...renderTree(run, { ...options, now: clock.now(), color: out.color, used, ...(order && { order }) }),
    ...paragraph(planLines(run, cluster)),
    ...paragraph(await readInputLines({ run, used }, cluster)),
    ...paragraph(await readGateLines({ run, used }, cluster)),
  ];
}

const paragraph = (lines: readonly string[]): string[] => (lines.length === 0 ? [] : ["", ...lines]);

async function nextSteps({ run, used }: RunTree, cluster: ClusterContext): Promise<string[]> {
  if (run.status?.phase !== "Failed") return [];

  const { lines, canContinue } = await whereWorkContinues(run, cluster);
  if (canContinue && wasRejected({ run, used })) return [...lines, ...approvalAdvice(run, cluster)];
  if (canContinue) return [...lines, ...(await debugHint(run, cluster)), ...reuseAdvice(run, cluster)];
  return callerOf(run) === undefined ? lines : [...(await debugHint(run, cluster)), ...lines];
}
