import { secretNamedBy } from "../expressions/secrets.ts";
import { splitTemplate } from "../expressions/template.ts";
import { LostTrack } from "../script/placement.ts";
import { placeInShell } from "../script/shell.ts";
import { places } from "../script/shell-places.ts";
import { builtInOf, ignoredInputs, type Scripted } from "./actions.ts";
import { asExpression, type Names, type Place, translateCondition, translateText } from "./expressions.ts";
import { isJavascript, javascriptCommand } from "./javascript.ts";
import { isMap, type Map_, membersOf, minutes, type StepSpec } from "./model.ts";
import { Questions } from "./questions.ts";
import { prelude } from "./shell.ts";
import { nameSteps } from "./step-names.ts";
import { stagedAt } from "./uploads.ts";

/** What the steps of a job stand in. */
export interface StepsAround {
  /** @param path of the step; @param variables of the step itself */
  names(path: string, variables: readonly string[], ask?: Names["ask"]): Names;
  /** `defaults.run` of the job, over that of the workflow. */
  readonly defaults: { readonly shell?: string; readonly "working-directory"?: string };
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

/** A string of Python or JavaScript that is one expression: its value is a string here already. */
const wholeString = /(?<![\w"'])(["'])(\$\{\{(?:(?!\}\}).)*\}\})\1(?!["'])/g;

const shells: Readonly<Record<string, StepSpec["shell"]>> = {
  bash: "bash",
  sh: "bash",
  python: "python",
  node: "node",
};

/** A step with what it leaves to do at the end of the job, and before it one that looks up what its expressions ask of the machine. */
export function translateStep(
  step: Map_,
  name: string,
  path: string,
  around: StepsAround,
): { readonly steps: readonly PlacedStep[]; readonly after: readonly PlacedStep[] } {
  const questions = new Questions(`look-${name}`.slice(0, 60).replace(/[^A-Za-z0-9]+$/, ""));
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
  const isBash = typeof step.run !== "string" || (shellOf(step, around).shell ?? "bash") === "bash";
  const env = envOf(step.env, around.names(path, []), isBash ? "text" : "output");
  if (typeof step.run === "string") {
    return { steps: [{ path, step: { name, ...common, ...scriptOf(step.run, step, env, names, around) } }], after: [] };
  }
  const uses = String(step.uses ?? "");
  const given = Object.fromEntries(
    membersOf(step.with).map(([input, value]) => [input, translateText(String(value ?? ""), names)]),
  );
  const known = builtInOf(uses);
  if (known === undefined) return translateAction(step, { name, path, names, common, env }, around);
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
    after:
      after === undefined ? [] : [{ path, step: { name: `post-${name}`.slice(0, 60), if: after.if, ...at(after) } }],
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
  const declared = isMap(definition?.inputs) ? definition.inputs : {};
  const given = isMap(step.with) ? step.with : {};
  const valueOfInput = (input: string) => {
    const value = given[input] ?? (isMap(declared[input]) ? declared[input].default : undefined) ?? "";
    return translateText(String(value), names);
  };
  const outerEnv = { ...head.env, RUNNER_ACTION: String(definition?.place) };
  if (isLocal) {
    const values = Object.keys({ ...declared, ...given }).map((input) => [input, valueOfInput(input)] as const);
    return javascriptSteps({ ...head, env: outerEnv }, runs ?? {}, values);
  }
  const inner = (Array.isArray(runs?.steps) ? runs.steps : []).filter(isMap);
  const { names: innerNames, byId } = nameSteps(inner);
  const all = inner.map((each, index) => {
    const own: StepsAround = {
      ...around,
      defaults: {},
      names: (_, variables, ask) => {
        const outer = around.names(path, variables, ask);
        return {
          ...outer,
          problem: (message, advice) => outer.problem(`${uses}: ${message}`, advice),
          step: (id) => `${name}-${byId.get(id.toLowerCase()) ?? id}`,
          input: (context, parts) =>
            context === "inputs" ? asExpression(valueOfInput(parts[0] ?? "")) : outer.input(context, parts),
        };
      },
    };
    return translateStep(each, `${name}-${innerNames[index]}`.slice(0, 60), path, own);
  });
  const steps = all
    .flatMap((one) => one.steps)
    .map((one) => ({
      path,
      step: { ...one.step, ...within(common, one.step), env: { ...outerEnv, ...one.step.env } },
    }));
  const outer = around.names(path, []);
  const inside: Names = { ...outer, step: (id) => `${name}-${byId.get(id.toLowerCase()) ?? id}` };
  const outputs = membersOf(definition?.outputs).flatMap(([output, value]) =>
    isMap(value) ? [[output, translateText(String(value.value ?? ""), inside)] as const] : [],
  );
  // Its outputs are those of a step with the name that the job knows.
  const env = Object.fromEntries(outputs.map(([, value], index) => [`OUTPUT_${index}`, value]));
  const lines = outputs.map(
    ([output], index) =>
      `printf '${output}<<END OF VALUE\\n%s\\nEND OF VALUE\\n' "$OUTPUT_${index}" >> "$GITHUB_OUTPUT"`,
  );
  const run = `${prelude()}${lines.join("\n") || "true"}\n`;
  const last: PlacedStep = { path, step: { name, ...common, shell: "bash", env, run } };
  return { steps: [...steps, last], after: all.flatMap((one) => one.after) };
}

/** What holds for a step that uses an action holds for those of the action; a condition of theirs comes on top. */
function within(outer: Partial<StepSpec>, { if: own }: StepSpec): Partial<StepSpec> {
  if (outer.if === undefined || own === undefined) return outer;
  return { ...outer, if: `(${outer.if}) && (${own})` };
}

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
    runs.pre === undefined ? [] : [{ path, step: { name: `pre-${name}`.slice(0, 60), ...common, ...at(runs.pre) } }];
  const post = {
    name: `post-${name}`.slice(0, 60),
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
    membersOf(env).map(([name, value]) => [name, translateText(String(value ?? ""), names, undefined, place)]),
  );

function shellOf(step: Map_, { defaults }: StepsAround) {
  const [program = ""] = String(step.shell ?? defaults.shell ?? "")
    .trim()
    .split(/\s+/);
  return { program, shell: shells[program] };
}

function scriptOf(
  text: string,
  step: Map_,
  env: Readonly<Record<string, string>>,
  names: Names,
  around: StepsAround,
): Pick<StepSpec, "shell" | "run" | "env"> {
  const { program, shell } = shellOf(step, around);
  const directory = step["working-directory"] ?? around.defaults["working-directory"];
  if (program !== "" && shell === undefined) {
    names.problem(`there is no shell ${program} here`, "Use bash, sh, python or node.");
  }
  const given = Object.keys(env).length > 0 ? { env: { ...env } } : {};
  if (shell === "python" || shell === "node") {
    const lookedUp = (written: unknown) => translateText(String(written), names, undefined, "output");
    return {
      ...given,
      shell,
      run: lookedUp(text).replace(wholeString, "$2"),
      ...(directory !== undefined && { "working-directory": lookedUp(directory) }),
    };
  }
  const where = directory === undefined ? undefined : translateText(String(directory), names);
  const run = `${prelude(where)}${translateScript(text, names)}`;
  // `bash` by name lets a pipe fail with any of its commands; without a name it does not.
  return { ...given, ...(shell !== undefined && program === "bash" && { shell }), run };
}

/** A script for bash: a value that stands without quotes is as many words as it has, which on GitHub it is too. */
function translateScript(text: string, names: Names): string {
  const split = splitTemplate(text);
  if (!split.ok || split.spans.length === 0) return text;
  const placements = placeInShell(text, split.spans, "bash");
  if (placements instanceof LostTrack) {
    names.problem(placements.message, placements.advice);
    return text;
  }
  const at = new Map(split.spans.map(({ start }, index) => [start, placements[index]]));
  return translateText(text, names, (expression, offset) => {
    const placement = at.get(offset);
    if (placement !== undefined && "message" in placement) names.problem(placement.message, placement.advice);
    return placement === places.unquoted && !secretNamedBy(expression) ? `words(${expression})` : expression;
  });
}
