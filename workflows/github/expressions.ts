/** Expressions of GitHub Actions in our words. */
import { markerExpression } from "./markers.ts";

/** Where an expression stands: a text that a step of the job gets, or one that is looked at before, or when all steps are over. */
export type Place = "condition" | "text" | "output";

/** What the names of an expression are here. */
export interface Names {
  /** The value of `github.NAME`, of `vars.NAME` or of an input (`event`: of the workflow, also in an action), as an expression; declares what it needs. */
  input(context: "github" | "vars" | "inputs" | "event", path: readonly string[], place?: Place): string;
  /** Whether `env.NAME` is written down somewhere around the place. */
  hasVariable(name: string): boolean;
  /** The value of a secret, as an expression. */
  secret(name: string): string;
  /** Whether it is a step or a key of the matrix that the job does not have, which is null on GitHub; warns of it. */
  isAbsent(context: string, member: string): boolean;
  /** The step with that `id`. */
  step(id: string): string;
  /** `Linux` and the like. */
  readonly runner: Readonly<Record<string, string>>;
  /**
   * The expression for something that only the machine of the job knows, looked up by a step before; undefined where no step comes before.
   *
   * @param kind a variable, or the hash of files
   */
  ask(kind: "var" | "hash", name: string): string | undefined;
  /** The context `job.services`. */
  readonly services: object;
  /** Warns of something that goes another way than on GitHub in a local run. */
  onThisMachine(message: string, advice: string): void;
  /** Notes something that cannot be said here. */
  problem(message: string, advice: string): void;
}

const part = String.raw`\.\s*(?:[A-Za-z_][\w-]*|\*)|\[\s*'(?:[^']|'')*'\s*\]`;
const token = new RegExp(String.raw`'(?:[^']|'')*'|[A-Za-z_][\w-]*(?:\s*(?:${part}))*|[\s\S]`, "g");

/** A `${{ }}` and its source, in whose texts braces mean nothing. */
const braced = /\$\{\{((?:'(?:[^']|'')*'|[^'])*?)\}\}/g;

/** Values that only the machine of the job knows: the shell fills them in when the step begins. */
const places: Readonly<Record<string, string>> = {
  "github.workspace": "GITHUB_WORKSPACE",
  "github.action_path": "GITHUB_ACTION_PATH",
  "github.event_path": "GITHUB_EVENT_PATH",
  "github.env": "GITHUB_ENV",
  "github.path": "GITHUB_PATH",
  "runner.arch": "RUNNER_ARCH",
  "runner.temp": "RUNNER_TEMP",
  "runner.tool_cache": "RUNNER_TOOL_CACHE",
  "runner.workspace": "RUNNER_WORKSPACE",
};

/** A value as text of a script. The paths of the runner are one word; other variables as many as they have, as on GitHub. */
export const withVariables = (value: string): string =>
  value.replace(/@krt-var:(\w+)@/g, (_, name: string) =>
    Object.values(places).includes(name) ? `"\${${name}}"` : `\${${name}}`,
  );

const quoted = (text: string) => `'${text.replaceAll("'", "''")}'`;

const asJson = (value: object) => `fromJSON(${quoted(JSON.stringify(value))})`;

/** The source of one expression, without its braces. */
export function translateExpression(source: string, place: Place, names: Names): string {
  const tokens: readonly string[] = source.match(token) ?? [];
  let out = "";
  for (let index = 0; index < tokens.length; index++) {
    const text = tokens[index] ?? "";
    if (!/^[A-Za-z_]/.test(text)) {
      out += text;
      continue;
    }
    const isCall = /^\s*\(/.test(
      tokens
        .slice(index + 1)
        .join("")
        .slice(0, 20),
    );
    if (isCall && text.toLowerCase() === "hashfiles") {
      const close = tokens.indexOf(")", index);
      const patterns = tokens.slice(index, close).filter((each) => each.startsWith("'"));
      if (tokens.slice(index + 1, close).some((each) => /^\w/.test(each)))
        names.problem(
          "hashFiles takes only patterns that are written out here",
          "Write one that covers all cases, or use sha256sum in a step.",
        );
      const files = patterns.map((each) => each.slice(1, -1).replaceAll("''", "'")).join("|");
      const isAll =
        tokens.slice(0, index).join("").trim() === "" &&
        tokens
          .slice(close + 1)
          .join("")
          .trim() === "";
      out += onlyThere("hash", files, isAll && !files.includes("@") ? place : "condition", names);
      index = close < 0 ? tokens.length : close;
    } else out += isCall ? text : translateName(text, place, names, source.trim() === text.trim());
  }
  return out;
}

/**
 * What only the machine of the job knows. Alone in a text it is filled in when the step begins; where it is compared or chosen by, it must be
 * known before, and a step looks it up.
 */
function onlyThere(kind: "var" | "hash", name: string, place: Place, names: Names): string {
  if (place === "text") return markerExpression(kind, name);
  const asked = names.ask(kind, name);
  if (asked !== undefined) return asked;
  names.problem(`${kind === "hash" ? "hashFiles" : name} is known to the machine of the job only`, "Ask in a step.");
  return "''";
}

function translateName(text: string, place: Place, names: Names, isAll: boolean): string {
  const path = (text.match(/[A-Za-z_*][\w-]*|\*|'(?:[^']|'')*'/g) ?? []).map((each) =>
    each.startsWith("'") ? each.slice(1, -1) : each,
  );
  const [context = "", first = "", ...rest] = path;
  const root = context.toLowerCase();
  if (first === "" && root === "github") return names.input("github", []);
  if (first === "" && root === "runner") return asJson(names.runner);
  if (first === "") return text;
  if (root === "job" && first === "services")
    return asJson(names.services) + rest.map((each) => `[${quoted(each)}]`).join("");
  if (names.isAbsent(root, first)) return "''";
  const there = (variable: string) => onlyThere("var", variable, isAll ? place : "condition", names);
  const known = places[`${root}.${first.toLowerCase()}`];
  if (known !== undefined) return there(known);
  switch (root) {
    case "github":
      if (first === "token") return names.secret("GITHUB_TOKEN");
      if (first === "run_id") return "run.uid";
      if (first === "job") return "job.id";
      if (first === "run_attempt") return "run.attempt";
      // There they are texts, also those of the type boolean.
      if (first === "event" && rest[0] === "inputs" && rest[1] !== undefined)
        return `format('{0}', ${names.input("event", [rest[1]])})`;
      return names.input("github", [first, ...rest]);
    case "vars":
    case "inputs":
      return names.input(root, [first], isAll ? place : "condition");
    case "secrets":
      return names.secret(first);
    case "runner":
      return quoted(names.runner[first.toLowerCase()] ?? "");
    case "env":
      return names.hasVariable(first) ? text : there(first);
    case "steps": {
      const own = `steps.${names.step(first)}${rest.map((each) => `.${each}`).join("")}`;
      return rest[0] === "outputs" && rest.length > 1 && place !== "condition" ? `(${own} || '')` : own;
    }
    case "jobs":
    case "needs":
      return rest[0] === "outputs" && rest.length > 1 && place !== "condition" ? `(${text} || '')` : text;
    default:
      return text;
  }
}

/** Every `${{ }}` of a text. @param wrap what is put around the translation of each */
export function translateText(
  text: string,
  names: Names,
  wrap = (expression: string, _offset: number) => expression,
  place: Place = "text",
): string {
  return text.replace(braced, (_, source: string, offset: number) => {
    return `\${{ ${wrap(translateExpression(source.trim(), place, names), offset)} }}`;
  });
}

/** An `if`: one expression, with or without braces around it. */
export function translateCondition(value: unknown, names: Names): string {
  const text = String(value).trim();
  return translateExpression(text.replace(braced, isPartlyBraced(text) ? "($1)" : "$1"), "condition", names);
}

/** Whether a condition has more around a `${{ }}` than white space. */
export const isPartlyBraced = (text: string): boolean =>
  text.match(braced)?.some((one) => one !== text.trim()) === true;

/** A text with expressions as one expression whose value is that text. A secret stays what it is. */
export function asExpression(text: string): string {
  const parts = text.split(braced);
  const sources = parts.filter((_, index) => index % 2 === 1).map((source) => source.trim());
  const pattern = parts
    .map((part, index) => (index % 2 === 1 ? `{${(index - 1) / 2}}` : part.replace(/[{}]/g, "$&$&")))
    .join("");
  if (sources.length === 0) return quoted(text);
  return pattern === "{0}" && /^(secrets|env)\.\w+$/.test(`${sources}`)
    ? `${sources}`
    : `format(${[quoted(pattern), ...sources].join(", ")})`;
}
