/** Values that follow from the file alone: those of a matrix that is written out, and of variables made of them. */
import { Evaluator, Lexer, Parser } from "@actions/expressions";
import { isStructured, toData } from "../expressions/data.ts";
import { functions, ownFunctions } from "../expressions/functions.ts";
import { splitTemplate } from "../expressions/template.ts";
import { expandMatrix } from "../matrix.ts";
import { withoutRunUid } from "./markers.ts";
import type { Map_ } from "./model.ts";

/** What is known for one instance of a job. */
export interface Known {
  /** Absent where the matrix is computed, or there is none. */
  readonly matrix?: Map_;
  readonly env: Readonly<Record<string, string>>;
}

/** One for each instance in their order where the matrix is written out, else one for all of them. */
export function knownInstances(matrix: unknown): readonly Known[] {
  const all = JSON.stringify(matrix ?? "").includes("${{") ? undefined : expandMatrix("job", matrix);
  return all?.ok ? all.instances.map(({ values }) => ({ matrix: values, env: {} })) : [{ env: {} }];
}

/** The instances below an `env`, whose texts are in our words. A variable that is not known hides the one around it. */
export function withEnv(instances: readonly Known[], env: Readonly<Record<string, string>>): readonly Known[] {
  return instances.map((known) => {
    const own = Object.entries(env).map(([name, text]) => [name, knownText(text, known)] as const);
    const all = Object.entries({ ...known.env, ...Object.fromEntries(own) });
    return { ...known, env: Object.fromEntries(all.filter(([, value]) => value !== undefined)) as Known["env"] };
  });
}

/** The text of an expression; undefined where it needs more than is known. */
export function knownValue(source: string, known: Known): string | undefined {
  const variables = source.replace(/'[^']*'/g, "").matchAll(/(?<![\w.-])env\b(?:\.([\w-]+))?/gi);
  if ([...variables].some(([, name = ""]) => !Object.hasOwn(known.env, name))) return undefined;
  try {
    const tree = new Parser(new Lexer(withoutRunUid(source)).lex().tokens, Object.keys(known), [
      ...ownFunctions,
    ]).parse();
    const value = new Evaluator(tree, toData(known) as never, functions).evaluate();
    return isStructured(value) ? undefined : value.coerceString();
  } catch {
    return undefined; // it names another context; or it is wrong, which the compiler tells
  }
}

/** A text with the values of its expressions; undefined where one of them is not known. */
export function knownText(text: string, known: Known): string | undefined {
  const split = splitTemplate(text);
  if (!split.ok) return undefined;
  const values = split.spans.map(({ source }) => knownValue(source, known));
  return values.includes(undefined) ? undefined : replaceSpans(text, split.spans, values);
}

/** The text with other texts in the place of its parts; undefined leaves one as it is. */
export function replaceSpans(
  text: string,
  spans: readonly { readonly start: number; readonly end: number }[],
  others: readonly (string | undefined)[],
): string {
  const pieces = spans.map(
    ({ start, end }, index) =>
      text.slice(spans[index - 1]?.end ?? 0, start) + (others[index] ?? text.slice(start, end)),
  );
  return pieces.join("") + text.slice(spans.at(-1)?.end ?? 0);
}

/** What scripts write to $GITHUB_OUTPUT in so many words, by the name of the output: `echo "manager=npm" >> $GITHUB_OUTPUT`. */
export function writtenOutputs(steps: readonly Map_[]): ReadonlyMap<string, readonly string[]> {
  const line = /\becho +(["']?)([\w-]+)=([\w./-][\w ./=@:-]*?)\1 *>> *"?\$\{?GITHUB_OUTPUT/g;
  const all = Map.groupBy(
    steps.flatMap(({ run }) => [...String(run).matchAll(line)]),
    ([, , name = ""]) => name,
  );
  return new Map([...all].map(([name, found]) => [name, [...new Set(found.map(([, , , value = ""]) => value))]]));
}
