/** Shows the gates that a WorkflowRun is waiting for, and the commands that approve or reject them. */

import type { Approvers } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflows } from "#api/resources.ts";
import { defaultGateMessage } from "#api/workflows/phases.ts";
import { printable } from "#sdk/text.ts";
import { gateSelector } from "#sdk/workflows/gate-selector.ts";
import type { Gate } from "#sdk/workflows/gates.ts";
import { type UsedRuns, usedBy } from "#sdk/workflows/used-runs.ts";
import type { RunTree } from "#sdk/workflows/watch-run.ts";
import { commandLines } from "../output/command-lines.ts";
import type { ClusterContext } from "./context.ts";
import { gateId } from "./gate-id.ts";

interface WaitingGate extends Gate {
  /** The calling jobs, the job and the step, such as `deploy/prod/approve`. */
  readonly label: string;
  /** Differs for each attempt. */
  readonly key: string;
}

function waitingGates(run: WorkflowRun, used: UsedRuns, callers: readonly string[] = []): WaitingGate[] {
  return Object.entries(run.status?.jobs ?? {}).flatMap(([job, status]) => {
    const path = [...callers, job];
    const child = usedBy(status, used, path.length);
    if (child !== undefined) return waitingGates(child, used, path);
    return (status.steps ?? [])
      .filter(({ phase }) => phase === "Suspended")
      .map((gate) => {
        const { name: step, message = "" } = gate;
        const selector = gateSelector(job, gate);
        const key = `${run.metadata.uid}/${selector}`;
        return { run, job, step, message, selector, key, label: [...path, step].join("/") };
      });
  });
}

type GateContext = Pick<ClusterContext, "client" | "env">;

/** Returns a gate as the run has saved it or, if that copy cannot be read, as the current Workflow defines it. */
async function gateSpec({ run, job, step }: Gate, { client }: Pick<GateContext, "client">) {
  const { plainJobs } = await import("#workflows/plain/jobs.ts");
  const { readRunSnapshot } = await import("#sdk/workflows/run-snapshot.ts");
  const { submittedWorkflow } = await import("#sdk/workflows/submitted-workflow.ts");
  const { metadata, spec } = run;
  const saved =
    spec.jobs ??
    (await readRunSnapshot(client, run))?.workflow?.spec.jobs ??
    (await submittedWorkflow(client, run))?.jobs;
  const workflow = { namespace: metadata.namespace, name: spec.workflowRef?.name ?? "" };
  const jobs = plainJobs({ jobs: saved ?? (await client.of(workflows).get(workflow)).spec.jobs });
  return jobs[job.split(".")[0] ?? ""]?.steps?.find(({ name }) => name === step)?.suspend;
}

/** Returns the outputs that a gate declares, by name. */
export async function gateOutputs(gate: Gate, context: Pick<GateContext, "client">) {
  return Object.entries((await gateSpec(gate, context))?.outputs ?? {});
}

const gateStatus = ({ run, job, step }: Gate) =>
  run.status?.jobs?.[job]?.steps?.find(({ name }) => name === step)?.gate;

function approversText(gate: Gate, approvers: Approvers | undefined): string {
  const anyone = "anyone who may create WorkflowActions";
  if (!gateStatus(gate)?.restricted) return anyone;
  if (approvers === undefined) return "restricted, but the definition of the gate could not be read";

  const { users = [], groups = [], excludeSubmitter } = approvers;
  const names = [...users.map((user) => `user ${user}`), ...groups.map((group) => `group ${group}`)];
  const exception = excludeSubmitter ? ", except the users who submitted the run or changed its inputs" : "";
  return `${names.join(", ") || anyone}${exception}`;
}

/** @param flags additional flags for the commands that approve and reject the gate */
export async function describeGate(
  gate: Omit<WaitingGate, "key">,
  context: GateContext,
  flags: readonly string[] = [],
): Promise<string[]> {
  const { run, selector, label, message } = gate;
  const deadline = gateStatus(gate)?.deadline;
  // Without the Workflow, the command is still useful, because a Resume reports which required output is missing.
  const spec = await gateSpec(gate, context).catch(() => undefined);
  const outputs = Object.entries(spec?.outputs ?? {});
  // The default of a choice is often "no", so the command leaves every choice to the approver.
  const promptedOutputs = outputs.filter(([, output]) => output.default === undefined || output.options !== undefined);
  // A gate in a called Workflow belongs to the child run, so resuming the parent would not open it.
  // The namespace is always included, because the approver's kubeconfig may select another one.
  const target = [["-n", run.metadata.namespace ?? ""], flags, ["--gate", gateId(run, selector)]];
  const command = (verb: string, ...options: string[][]) =>
    commandLines(`${context.env.invokedAs} workflow ${verb}`, [[run.metadata.name], ...target, ...options]);
  const [summary, ...details] = message === defaultGateMessage ? [] : message.trimEnd().split(/\r?\n/);
  return [
    `${label} is waiting for approval${summary ? `: ${summary}` : ""}`,
    // The bar prevents a message from imitating the lines that follow it.
    ...details.map((line) => `    | ${line}`.trimEnd()),
    `  Approvers: ${approversText(gate, spec?.approvers)}`,
    ...(deadline === undefined ? [] : [`  Deadline: ${deadline}`]),
    ...outputs.flatMap(([name, { options, default: fallback }]) => {
      const note = fallback === undefined ? "" : ` (default: ${fallback})`;
      if (options !== undefined) return [`  The output ${name} must be one of: ${options.join(", ")}${note}`];
      return fallback === undefined
        ? []
        : [`  The output ${name} is "${fallback}", unless you set it with --set-output`];
    }),
    "  To approve it, run:",
    ...command("resume", ...promptedOutputs.map(([name]) => ["--set-output", `${name}=VALUE`])),
    "  To reject it, run:",
    ...command("stop"),
  ].map((line) => printable(line));
}

/** Describes every waiting gate of a run and of the Workflows that it calls. */
export async function readGateLines({ run, used }: RunTree, cluster: ClusterContext): Promise<string[]> {
  return (await Promise.all(waitingGates(run, used).map((gate) => describeGate(gate, cluster)))).flat();
}

/**
 * Returns a function that takes each new version of a run, and describes each gate once when the gate starts waiting.
 */
export function gateAnnouncer(note: (text: string) => void, cluster: ClusterContext): (runTree: RunTree) => void {
  const announced = new Set<string>();
  return ({ run, used }) => {
    for (const gate of waitingGates(run, used)) {
      if (announced.has(gate.key)) continue;

      announced.add(gate.key);
      void describeGate(gate, cluster).then((lines) => note(lines.join("\n")));
    }
  };
}
