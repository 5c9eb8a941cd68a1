import { builtInOf, ignoredInputs, type Scripted } from "./actions.ts";
import { asOneStep } from "./composite.ts";
import { asExpression, type Names, type Place, translateCondition, translateText } from "./expressions.ts";
import { isJavascript, javascriptCommand } from "./javascript.ts";
import { withEnv, writtenOutputs } from "./known.ts";
import { isMap, type Map_, membersOf, minutes, type StepSpec } from "./model.ts";
import { Questions } from "./questions.ts";
import { type RunDefaults, scriptOf, shellOf } from "./run-step.ts";
import type { Written } from "./script-values.ts";
import { prelude } from "./shell.ts";
import { fitted, nameSteps } from "./step-names.ts";
import { stagedAt } from "./uploads.ts";
import { isVariable } from "./variables.ts";

/** What the steps of a job stand in. */
export interface StepsAround extends Written {
  /** @param path of the step; @param variables of the step itself */
  names(path: string, variables: readonly string[], ask?: Names["ask"]): Names;
  readonly defaults: RunDefaults;
  /** Notes something that has no effect here. */
  warn(path: string, message: string): void;
  /** The definition of a composite action that is at hand. */
  composite(uses: string): Map_ | undefined;
  /** Artifacts that a step gets by its `with`; says what is wrong itself. */
  artifacts(given: Readonly<Record<string, string>>, path: string): NonNullable<StepSpec["artifacts"]>;
}

/** A step in our words, with the place that it comes from. */
export interface PlacedStep {
  readonly step: StepSpec;
  readonly path: string;
}

/** A step with what it leaves to do at the end of the job, and before it one that looks up what its expressions ask of the machine. */
export function translateStep(
  step: Map_,
  name: string,
  path: string,
  around: StepsAround,
): { readonly steps: readonly PlacedStep[]; readonly after: readonly PlacedStep[] } {
  const questions = new Questions(fitted(`look-${name}`));
  const asking: StepsAround = {
    ...around,
    names: (at, variables, ask = questions.ask) => around.names(at, variables, ask),
  };
  const { steps, after } = translateAlone(step, name, path, asking);
  return { steps: [...questions.step().map((one) => ({ path, step: one })), ...steps], after };
}

function translateAlone(
  step: Map_,
  name: string,
  path: string,
  around: StepsAround,
): { readonly steps: readonly PlacedStep[]; readonly after: readonly PlacedStep[] } {
  const own = membersOf(step.env).map(([variable]) => variable);
  const names = around.names(path, own);
  const common = commonOf(step, names);
  // Only bash fills in what the machine knows when the step begins: for others a step before looks it up.
  const isBash = typeof step.run !== "string" || (shellOf(step, around.defaults).shell ?? "bash") === "bash";
  const env = envOf(step.env, around.names(path, []), isBash ? "text" : "output");
  const within = { ...around, instances: withEnv(around.instances, env) };
  if (typeof step.run === "string")
    return { steps: [{ path, step: { name, ...common, ...scriptOf(step.run, step, env, names, within) } }], after: [] };
  const uses = String(step.uses ?? "");
  const given = Object.fromEntries(
    membersOf(step.with).map(([input, value]) => [input, translateText(String(value ?? ""), names)]),
  );
  const known = builtInOf(uses);
  if (known === undefined) return translateAction(step, { name, path, names, common, env }, within);
  const scripted = known(given, name);
  for (const input of ignoredInputs(uses, given))
    around.warn(`${path}.with.${input}`, `${uses} has no such input here`);
  const artifacts = scripted.downloads ? around.artifacts(given, path) : [];
  const staged = stagedAt(artifacts);
  const at = (one: Pick<Scripted, "run" | "env">): Pick<StepSpec, "shell" | "run" | "env"> => ({
    shell: "bash",
    env: { ...env, ...one.env, ...staged },
    run: `${prelude()}${one.run.trimStart()}`,
  });
  const { after } = scripted;
  return {
    steps: [{ path, step: { name, ...common, ...at(scripted), ...(artifacts.length > 0 && { artifacts }) } }],
    after: after === undefined ? [] : [{ path, step: { name: fitted(`post-${name}`), if: after.if, ...at(after) } }],
  };
}

/** What is known of a step, whatever it does. */
interface Head {
  readonly name: string;
  readonly path: string;
  readonly names: Names;
  readonly common: Partial<StepSpec>;
  readonly env: Readonly<Record<string, string>>;
}

/** A step that uses an action which is not built in. */
function translateAction(step: Map_, head: Head, around: StepsAround): ReturnType<typeof translateStep> {
  const { name, path, names, common } = head;
  const uses = String(step.uses ?? "");
  const definition = around.composite(uses);
  const runs = isMap(definition?.runs) ? definition.runs : undefined;
  const isLocal = isJavascript(runs);
  if (!isLocal && (runs?.using !== "composite" || !Array.isArray(runs.steps))) {
    const isImage = uses.startsWith("docker://") || runs?.using === "docker";
    const why = isImage ? "runs in a container of its own" : "is not built in, and its source is not at hand";
    names.problem(`the action ${uses} ${why}`, "Write what it does as a script.");
    return { steps: [], after: [] };
  }
  const [declared, given] = [inLowerCase(definition?.inputs), inLowerCase(step.with)];
  const valueOfInput = (input: string, place?: Place) => {
    const value = given[input] ?? (isMap(declared[input]) ? declared[input].default : undefined) ?? "";
    return translateText(String(value), names, undefined, place);
  };
  const outerEnv = { ...head.env, RUNNER_ACTION: String(definition?.place) };
  if (isLocal) {
    const values = Object.keys({ ...declared, ...given }).map((input) => [input, valueOfInput(input)] as const);
    return javascriptSteps({ ...head, env: outerEnv }, runs ?? {}, values);
  }
  if (common.timeout !== undefined)
    around.warn(
      `${path}.timeout-minutes`,
      "there is no limit for the whole action here, only this one for each of its steps",
    );
  const inner = (Array.isArray(runs?.steps) ? runs.steps : []).filter(isMap);
  const { names: innerNames, byId } = nameSteps(inner);
  const prefixed = (own: string | undefined) => fitted(`${name}-${own}`);
  const own: StepsAround = {
    ...around,
    defaults: {},
    outputs: writtenOutputs(inner),
    names: (_, variables, ask) => {
      const outer = around.names(path, variables, ask);
      return {
        ...outer,
        problem: (message, advice) => outer.problem(`${uses}: ${message}`, advice),
        isAbsent: (context, member) => context !== "steps" && outer.isAbsent(context, member),
        step: (id) => prefixed(byId.get(id.toLowerCase()) ?? id),
        input: (context, parts, place) =>
          context === "inputs"
            ? asExpression(valueOfInput(parts[0]?.toLowerCase() ?? "", place))
            : outer.input(context, parts),
      };
    },
  };
  const all = inner.map((each, index) => translateStep(each, prefixed(innerNames[index]), path, own));
  const steps = all.flatMap((one) => one.steps).map((one) => ({ ...one.step, env: { ...outerEnv, ...one.step.env } }));
  const inside = own.names(path, []);
  const outputs = membersOf(definition?.outputs).flatMap(([output, value]) =>
    isMap(value) ? [[output, translateText(String(value.value ?? ""), inside)] as const] : [],
  );
  // Its outputs are those of a step with the name that the job knows.
  const env = Object.fromEntries(outputs.map(([, value], index) => [`OUTPUT_${index}`, value]));
  const lines = outputs.map(([output], index) => `gh_put '${output}' "$OUTPUT_${index}" >> "$GITHUB_OUTPUT"`);
  const run = `${prelude()}${lines.join("\n") || "true"}\n`;
  const last: StepSpec = { name, ...common, shell: "bash", env: { ...outerEnv, ...env }, run };
  return { steps: asOneStep(steps, last).map((one) => ({ path, step: one })), after: all.flatMap((one) => one.after) };
}

/** Names of inputs have no letter case. */
const inLowerCase = (inputs: unknown): Map_ =>
  Object.fromEntries(membersOf(inputs).map(([name, value]) => [name.toLowerCase(), value]));

/** An action in JavaScript, and its `post` at the end of the job. */
function javascriptSteps(
  { name, path, common, env }: Head,
  runs: Map_,
  inputs: readonly (readonly [name: string, value: string])[],
): ReturnType<typeof translateStep> {
  const at = (program: unknown) => ({
    shell: "bash" as const,
    env: { ...env, ...Object.fromEntries(inputs.map(([, value], index) => [`GH_INPUT_${index}`, value])) },
    run: `${prelude()}${javascriptCommand(
      String(program),
      inputs.map(([input]) => input),
      name,
    )}`,
  });
  const pre =
    runs.pre === undefined ? [] : [{ path, step: { name: fitted(`pre-${name}`), ...common, ...at(runs.pre) } }];
  const post = {
    name: fitted(`post-${name}`),
    if: `(${runs["post-if"] ?? "always()"}) && steps.${name}.outcome != 'skipped'`,
    ...at(runs.post),
  };
  return {
    steps: [...pre, { path, step: { name, ...common, ...at(runs.main) } }],
    after: runs.post === undefined ? [] : [{ path, step: post }],
  };
}

function commonOf(step: Map_, names: Names): Partial<StepSpec> {
  const flag = step["continue-on-error"];
  const timeout = minutes(step["timeout-minutes"]);
  return {
    ...(step.if !== undefined && { if: translateCondition(step.if, names) }),
    ...(flag !== undefined && { "continue-on-error": typeof flag === "string" ? translateText(flag, names) : flag }),
    ...(timeout !== undefined && { timeout }),
  };
}

export const envOf = (env: unknown, names: Names, place: Place = "text"): Record<string, string> =>
  Object.fromEntries(
    membersOf(env)
      .filter(([name]) => isVariable(name))
      .map(([name, value]) => [name, translateText(String(value ?? ""), names, undefined, place)]),
  );
