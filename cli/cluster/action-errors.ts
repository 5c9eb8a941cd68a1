/** Converts the failure of a WorkflowAction into an error with advice. */
import { isFromArchive } from "#api/archive/api.ts";
import type { WorkflowActionVerb } from "#api/kinds/workflow-action.ts";
import { workflowRuns } from "#api/resources.ts";
import { causeIn } from "#api/status/causes.ts";
import { adviceFor } from "#api/status/reason-advice.ts";
import type { ActionError } from "#sdk/workflows/action-request.ts";
import { gateSelector } from "#sdk/workflows/gate-selector.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { clusterError, nameAdvice } from "./errors.ts";
import { gateId } from "./gate-id.ts";

/** Reports a rejection by admission with exit code 1, because code 2 means that the command line is invalid. */
export async function admissionError(thrown: unknown, cluster: ClusterContext): Promise<unknown> {
  const error = await clusterError(thrown, cluster);
  if (!(error instanceof CliError) || error.exitCode !== exitCodes.usage) return error;

  const { message, details, cause } = error;
  return new CliError(message, { details, cause, exitCode: exitCodes.failed });
}

const exitCodeOf: Readonly<Record<ActionError["code"], ExitCode>> = {
  InvalidArgument: exitCodes.failed,
  FailedPrecondition: exitCodes.failed,
  PermissionDenied: exitCodes.failed,
  NotFound: exitCodes.rejected,
  DeadlineExceeded: exitCodes.timeout,
  Cancelled: exitCodes.interrupted,
};

export async function actionError(
  name: string,
  verb: WorkflowActionVerb,
  error: ActionError,
  cluster: ClusterContext,
  selector: string | undefined,
): Promise<CliError> {
  const { code, reason, action } = error;
  const which = action === undefined ? "" : ` (WorkflowAction ${action})`;
  const explanation = [reason, error.message].filter(Boolean).join(": ");
  const advice =
    code === "PermissionDenied" && reason === undefined
      ? "Use --no-wait, or ask for permission to get and watch workflowactions."
      : code === "NotFound"
        ? await missingAdvice(name, cluster)
        : filledIn(
            adviceAfter(verb, reason, selector),
            await runToAdvise(name, reason, cluster),
            await gateToAdvise(name, error, cluster),
            error,
          );
  return new CliError(`${verb} of ${name}: ${explanation}${which}`, {
    exitCode: exitCodeOf[code],
    cause: error,
    ...(advice !== undefined && { advice }),
  });
}

function adviceAfter(verb: WorkflowActionVerb, reason: string | undefined, selector = ""): string | undefined {
  // The command in the general advice would not name the request that the user reviewed.
  const namesRequest = selector.includes("startTime");
  if ((verb === "Skip" || namesRequest) && reason === "InvalidOutputParameters")
    return "Set each output with --set-output OUTPUT=VALUE.";
  // The message explains a collision, and the general advice to delete the other object would destroy a run.
  return reason === "NameCollision" ? undefined : adviceFor(reason);
}

/** Only a top-level run can be retried, so advice to retry a called run names its top-level run. */
async function runToAdvise(name: string, reason: string | undefined, cluster: ClusterContext): Promise<string> {
  if (reason !== "WorkflowCompleted" && reason !== "NothingToRetry" && reason !== "NothingToSkip") return name;

  const { client, namespace } = cluster;
  const visited = new Set<string>();
  let top = name;
  while (!visited.has(top)) {
    visited.add(top);
    const run = await client
      .of(workflowRuns)
      .get({ name: top, namespace })
      .catch(() => undefined);
    top = run?.metadata.ownerReferences?.find(({ kind }) => kind === workflowRuns.kind)?.name ?? top;
  }

  return top;
}

async function missingAdvice(name: string, cluster: ClusterContext): Promise<string> {
  const { client, namespace } = cluster;
  const run = await client
    .of(workflowRuns)
    .get({ name, namespace })
    .catch(() => undefined);
  return run !== undefined && isFromArchive(run)
    ? `The run has finished and is only in the archive. To run it again, use \`krt workflow retry ${name}\`.`
    : nameAdvice(workflowRuns, name, cluster);
}

/**
 * Returns the option that selects the current request of the error's gate, so that the advised command cannot
 * approve a later request.
 */
async function gateToAdvise(name: string, error: ActionError, { client, namespace }: ClusterContext): Promise<string> {
  const gate = causeIn(error, "Gate");
  if (gate === undefined) return "--node-field-selector name=JOB/STEP";

  const [job = "", step = ""] = gate.split("/");
  const run = await client
    .of(workflowRuns)
    .get({ name, namespace })
    .catch(() => undefined);
  const status = run?.status?.jobs?.[job]?.steps?.find((each) => each.name === step);
  const selector = gateSelector(job, status ?? { name: step });
  return run && status ? `--gate ${gateId(run, selector)}` : `--node-field-selector ${selector}`;
}

/** Fills in the placeholders of the advice from the error, so that the user can paste the command. */
function filledIn(advice: string | undefined, run: string, gate: string, error: ActionError): string | undefined {
  return advice
    ?.replace("NAME", run)
    .replace("--gate ID", gate)
    .replace("OUTPUT", causeIn(error, "GateOutput") ?? "OUTPUT");
}
