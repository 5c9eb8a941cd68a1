/** Evaluates a later condition for each way in which a gate can end, before the other values are known. */
import type { Expr } from "@actions/expressions";
import { toData } from "../expressions/data.ts";
import { type PartialValue, parseTemplate, type Situation, truthIn } from "../expressions/partial.ts";
import { callsStatusFunction, usageOf } from "../expressions/usage.ts";
import type { PlainJob } from "../plain/model.ts";

/** A gate, or a job that contains a gate, as a later condition sees it. */
export interface Gate {
  readonly context: "steps" | "needs";
  readonly name: string;
  /** The condition under which it asks. */
  readonly condition: Expr | undefined;
  /** It is a job in which a gate can ask after a failure, and no work in the job uses the answer. */
  readonly hidesAnswer?: boolean;
  /** Whether the condition can read its result. */
  readonly isDirect: boolean;
  /** Whether the step or job with this lowercase name runs only after it has succeeded. */
  guards(name: string): boolean;
  /** The lowercase names of the steps or jobs before it. */
  readonly earlier: ReadonlySet<string>;
}

/** How a gate has ended, and whether other work has failed. */
export interface GateOutcome {
  readonly result: "success" | "failure" | "cancelled" | "skipped";
  readonly hasOtherFailure: boolean;
  /** The value of `run.reason` if a Stop or a replacement has left the gate without an answer. */
  readonly reason?: "Stopped" | "Superseded";
}

/** Whether a gate can ask when earlier work has failed, or when nothing has failed. */
export function canAsk(
  { condition, hidesAnswer }: Pick<Gate, "condition" | "hidesAnswer">,
  hasOtherFailure: boolean,
): boolean {
  if (hidesAnswer && hasOtherFailure) return true;
  if (condition === undefined || !callsStatusFunction(condition)) return !hasOtherFailure;

  const status = { success: !hasOtherFailure, failure: hasOtherFailure, cancelled: false };
  return truthIn({ status }, condition) !== false;
}

/** A Stop or a replacement cancels a gate that is waiting, and skips a gate that has not asked yet. */
const stoppedOutcomes: readonly GateOutcome[] = (["Stopped", "Superseded"] as const).flatMap((reason) =>
  (["cancelled", "skipped"] as const).flatMap((result) =>
    [false, true].map((hasOtherFailure) => ({ result, hasOtherFailure, reason })),
  ),
);

/** Returns the outcomes in which nobody has answered a gate, apart from its own condition excluding it. */
export function unansweredOutcomes(gate: Gate): readonly GateOutcome[] {
  const isSkippedByFailure = gate.earlier.size > 0 && !canAsk(gate, true);
  return isSkippedByFailure ? [...stoppedOutcomes, { result: "skipped", hasOtherFailure: true }] : stoppedOutcomes;
}

export type Assume = (gate: Gate, outcome: GateOutcome) => Situation;

export const situationOf: Assume = (gate, { result, hasOtherFailure, reason }) => {
  const cancelled = reason !== undefined;
  const failure = hasOtherFailure || result === "failure";
  const jobStatus = cancelled ? "cancelled" : failure ? "failure" : "success";
  const isGate = (name: string) => name === gate.name.toLowerCase();
  function resultOf(name: string): string | undefined {
    if (isGate(name)) return result;
    if (gate.guards(name)) return result === "success" ? "success" : "skipped";
    return result === "skipped" && !cancelled && gate.earlier.has(name) ? "failure" : undefined;
  }

  const varying = `unknown after ${result}`;
  function runValue(name: string | undefined): PartialValue | undefined {
    if (name === "reason" && cancelled) return toData(reason);
    if (name === "reason" || name === "message") return result === "success" ? toData("") : varying;
    return name === undefined ? varying : undefined;
  }

  function memberValue(name: string, field: string | undefined): PartialValue | undefined {
    // The outputs of a job with a gate can come from the steps before the gate.
    const hasNoOutputs = result !== "success" && (gate.guards(name) || (isGate(name) && gate.context === "steps"));
    if (field === "outputs") return hasNoOutputs ? toData("") : undefined;
    if (!isResultField(field)) return isGate(name) ? varying : undefined;

    const known = resultOf(name);
    return known && toData(known);
  }

  function valueAt([context, name, field]: readonly string[]): PartialValue | undefined {
    if (context === "run") return runValue(name);
    if (context === "job" && gate.context === "steps" && name === "status") return toData(jobStatus);
    if (context === "job") return name === undefined ? varying : undefined;
    if (!isContextOf(gate, context)) return undefined;
    return name === undefined ? varying : memberValue(name, field);
  }

  function hasResult(wanted: string): boolean | undefined {
    if (gate.context === "needs" && gate.isDirect && wanted === result) return true;
    return wanted === "failure" ? hasOtherFailure : undefined;
  }

  return { status: { success: !failure && !cancelled, failure, cancelled }, valueAt, hasResult };
};

export const isResultField = (field: string | undefined): boolean =>
  field === "result" || field === "outcome" || field === "conclusion";

export const isContextOf = (gate: Gate, context: string | undefined): boolean =>
  (context === "jobs" ? "needs" : context) === gate.context;

/** The status functions of a step describe its own job, and the job's variables can contain the gate's result. */
export function inStepsOf({ env = {} }: PlainJob): Assume {
  const variables = new Map(Object.entries(env).map(([name, value]) => [name.toLowerCase(), pathsIn(value)]));
  return (gate, outcome) => {
    const outer = situationOf(gate, outcome);
    function valueAt(path: readonly string[]): PartialValue | undefined {
      const [context, name] = path;
      if (context !== "env") return outer.valueAt?.(path);

      const readsGate = name === undefined || variables.get(name)?.some((each) => outer.valueAt?.(each));
      return readsGate ? `variable after ${outcome.result}` : undefined;
    }

    return { ...outer, status: {}, valueAt };
  };
}

const pathsIn = (value: unknown): (readonly string[])[] =>
  parseTemplate(String(value)).flatMap((tree) => (tree ? usageOf(tree).paths : [["needs"]]));
