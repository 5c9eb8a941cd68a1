import type { StepSpec } from "#api/kinds/job.ts";
import { generateInputs } from "./inputs.ts";
import {
  embed,
  type GeneratorContext,
  generateCondition,
  generateEnv,
  generateRetryPolicy,
  generateTimeout,
  generateTolerance,
  generateValue,
  mergeScopes,
  type Scope,
} from "./scope.ts";

export type Download = NonNullable<StepSpec["artifacts"]>[number];

/** The job or Action that steps are generated for. */
export interface StepOwner {
  readonly kind: "job" | "matrix" | "action";
  /** Identifies the owner in the output `saw` of its scripts. */
  readonly label: string;
  readonly scope: Scope;
  readonly downloads: readonly Download[];
  /** Script lines that store the owner's artifacts. */
  readonly uploads: readonly string[];
}

/** The ID of a gate without outputs has this suffix, so that a user knows how to answer the gate. */
export const plainGateSuffix = "plain";

const jobScope: Scope = { values: ["job.attempt", "job.status"], tests: ["job.attempt == 1"] };

/** Returns the steps, and a template that reads an output of one of them. */
export function generateSteps(context: GeneratorContext, owner: StepOwner): { steps: StepSpec[]; output: string } {
  const { random } = context;
  const steps: StepSpec[] = [];
  const outputs: string[] = [];
  let scope = mergeScopes(owner.scope, jobScope);
  const count = random.int(1, 3);
  for (let index = 1; index <= count; index++) {
    const kind = owner.kind === "action" ? "script" : random.weighted({ script: 7, gate: 1.3, action: 1.2 });
    const isPlainGate = kind === "gate" && random.chance(0.4);
    const id = `${kind}${index}${isPlainGate ? plainGateSuffix : ""}`;
    steps.push({
      id,
      ...(random.chance(index === 1 ? 0.1 : 0.45) && { if: generateCondition(random, scope) }),
      ...(kind === "gate" ? generateGate(context, isPlainGate) : generateWork(context, { ...owner, scope }, kind, id)),
    });
    if (kind !== "gate" && random.chance(0.15)) testBareOutput(random, steps);

    const output = isPlainGate ? `steps.${id}.outcome` : `steps.${id}.outputs.${kind === "gate" ? "ok" : "value"}`;
    outputs.push(output);
    scope = mergeScopes(scope, {
      values: [output, `${output} || 'none'`, `steps.${id}.outcome`, `steps.${id}.conclusion`],
      tests: [kind === "gate" && !isPlainGate ? `${output} == 'yes'` : `steps.${id}.outcome == 'failure'`],
    });
  }

  return { steps, output: embed(random.pick(outputs)) };
}

/** Makes the last step test an output of the script before it. The text `false` fails that step. */
function testBareOutput(random: GeneratorContext["random"], steps: StepSpec[]): void {
  const [writer, reader] = steps.slice(-2);
  if (writer?.run === undefined || reader === undefined) return;

  const text = random.pick(["true", "false", "False", "no", ""]);
  writer.run = writer.run.replace(/^.*/, (line) => `${line}\nsim output ready ${text}`.trim());
  reader.if = `${random.pick(["", "!"])}steps.${writer.id}.outputs.ready`;
}

function generateGate({ random, approvers }: GeneratorContext, isPlain: boolean): StepSpec {
  const ok = { options: ["yes", "no"], ...(random.chance(0.8) && { default: random.pick(["yes", "no"]) }) };
  const outputs = !isPlain && { outputs: { ok } };
  if (approvers && random.chance(0.25)) {
    const restriction = random.pick([
      { users: ["alice"] },
      { users: ["carol"] },
      { groups: ["release"] },
      { excludeSubmitter: true },
    ]);
    // The duration ends a gate that nobody is allowed to approve.
    return { suspend: { ...outputs, approvers: restriction, duration: "5s" } };
  }

  const limit = random.pick([{ duration: "1s" }, { duration: "5s" }, { duration: "1s", message: "Continue?" }]);
  return { suspend: { ...outputs, ...(random.chance(0.4) && limit) } };
}

function generateWork(context: GeneratorContext, owner: StepOwner, kind: "script" | "action", id: string): StepSpec {
  const { random } = context;
  const { scope, downloads } = owner;
  const download = downloads.length > 0 && random.chance(0.5) && random.pick(downloads);
  const common = {
    ...generateEnv(random, id, scope),
    ...(random.chance(kind === "action" ? 0.3 : 0.1) && generateTimeout(random)),
    ...(random.chance(0.15) && generateTolerance(random, scope)),
    ...(download && { artifacts: [{ ...download, path: `${id}-${download.path}` }] }),
  };
  return kind === "action"
    ? { ...common, uses: context.addAction(), with: { ...generateInputs(random), text: generateValue(random, scope) } }
    : {
        ...common,
        ...(random.chance(0.2) && generateRetryPolicy(random, "step")),
        run: generateScript(context, owner, id),
      };
}

/**
 * Generates a script in the language of test/simulation/script.ts. Its output `saw` has its name and the values that it
 * read.
 */
function generateScript(
  { random, wants }: GeneratorContext,
  { kind, label, scope, uploads }: StepOwner,
  id: string,
): string {
  const instance = kind === "matrix" ? [embed("matrix.size")] : [];
  const saw = [`${label}/${id}`, ...instance, `"\${LEVEL}"`, ...random.some(scope.values, 0.2).map(embed)];
  const lines = [`sim output saw ${saw.join(",")}`, ...random.some(uploads, 0.8)];
  if (random.chance(0.97)) lines.push(`sim output value ${id}-${generateValue(random, scope)}`);
  if (random.chance(0.15)) lines.push(`sim env LEVEL file-${generateValue(random, scope)}`);
  // Instances take different times, so that fail-fast has a predictable result.
  if (kind === "matrix") lines.push(`sim lasts ${instance}000`);
  else if (wants("longSteps", 0.01)) lines.push("sim lasts 400000");
  else if (random.chance(0.55)) lines.push(`sim lasts ${random.int(2, 5)}000`);
  if (random.chance(0.25)) {
    const tests = ["run.attempt == 1", "job.attempt == 1", random.pick(scope.tests)];
    if (kind === "matrix") tests.push("matrix.size == 1 && run.attempt == 1", "matrix.size == 2 && job.attempt == 1");

    lines.push(
      random.pick([
        "sim exits 3",
        "sim exits 3 | cat",
        "sim fails-until 2",
        ...tests.map((test) => `sim fails-if ${embed(test)}`),
      ]),
    );
  }

  return lines.join("\n");
}
