import { isObject } from "#util/json.ts";
import { listed, membersOf } from "#workflows/compile/written-values.ts";
import { githubFindings } from "./github-parser.ts";
import type { ActionDefinition, Finding, GithubWorkflow, Position, Problem } from "./model.ts";
import { ruleErrors } from "./rules.ts";
import { jsonOf, nodesOf, readYaml, type YamlNode } from "./yaml.ts";

export interface ParsedWorkflow {
  /** Undefined if the file has errors. */
  readonly workflow?: GithubWorkflow;
  readonly findings: readonly Finding[];
  /** Returns the position of a field, or of its nearest ancestor if the field does not exist. */
  locate(path: string): Position;
}

/** Parses a workflow file, and rejects it if GitHub would. This function does not throw for any text. */
export function parseWorkflow(text: string): ParsedWorkflow {
  const { root, findings } = readYaml(text);
  const locate = locator(root);
  if (root === undefined) return { findings, locate };

  const checked = githubFindings(root);
  if (checked.some(({ severity }) => severity === "error")) return { findings: checked, locate };

  const workflow = modelOf(root);
  const broken = ruleErrors(workflow).map((problem) => located(problem, locate));
  return broken.length > 0 ? { findings: broken, locate } : { workflow, findings: [...checked, ...findings], locate };
}

export const located = (problem: Problem, locate: ParsedWorkflow["locate"]): Finding => ({
  ...problem,
  ...locate(problem.path),
});

function locator(root: YamlNode | undefined): ParsedWorkflow["locate"] {
  // A key has the same path as its value and comes first, so the key wins.
  const positions = new Map((root ? nodesOf(root) : []).toReversed().map(({ path, position }) => [path, position]));
  return (path) => {
    for (
      let end = path.length;
      end > 0;
      end = Math.max(path.lastIndexOf(".", end - 1), path.lastIndexOf("[", end - 1))
    ) {
      const position = positions.get(path.slice(0, end));
      if (position !== undefined) return position;
    }

    return { line: 1, column: 1 };
  };
}

/** The keys whose scalar values GitHub converts to strings. */
const stringKey = /(^|\.)(run-name|id|uses|shell|working-directory|concurrency|concurrency\.group|needs(\[\d+\])?)$/;
/** The maps in which an empty value is an empty string. The API server may drop a key whose value is null. */
const stringMap = /(^|\.)(env|with|secrets|outputs)(\.[^.[]+|\[[^\]]*\])$/;

function modelOf(root: YamlNode): GithubWorkflow {
  const coerced = (node: YamlNode): YamlNode => {
    if (node.kind === "list") return { ...node, items: node.items.map(coerced) };
    if (node.kind === "map") {
      const isFreeForm = (path: string) => /^(on|jobs\.[^.]+\.strategy)$/.test(path);
      const members = node.members.map(({ key, value }) => ({
        key,
        value: isFreeForm(value.path) ? value : coerced(value),
      }));
      return { ...node, members };
    }

    const isString = stringMap.test(node.path) ? node.value === null : stringKey.test(node.path);
    return isString ? { ...node, value: String(node.value ?? "") } : node;
  };

  const { on, ...rest } = jsonOf(coerced(root)) as Record<string, unknown>;
  const events = isObject(on) ? membersOf(on) : listed(on).map((event) => [event, null] as const);
  const triggers = events.map(([event, value]) => [
    event,
    event === "workflow_dispatch" ? dispatchOf(value) : (value ?? {}),
  ]);
  // GitHub's parser has checked the other types.
  return { ...rest, on: Object.fromEntries(triggers) } as GithubWorkflow;
}

const isScalar = (value: unknown): boolean => value === null || typeof value !== "object";

/** A value of the wrong type in `on.workflow_dispatch` is only a warning, so the workflow runs without that value. */
function dispatchOf(trigger: unknown): object {
  if (!isObject(trigger) || trigger.inputs === undefined) return {};

  const fits = ([key, value]: [string, unknown]): boolean =>
    key === "options" ? Array.isArray(value) && value.every(isScalar) : isScalar(value);
  const inputs = membersOf(trigger.inputs).map(([name, input]) => [
    name,
    Object.fromEntries(membersOf(input).filter(fits)),
  ]);
  return { inputs: Object.fromEntries(inputs) };
}

/** Reads an `action.yml`. Returns undefined if the file does not define an action. */
export function parseAction(text: string): ActionDefinition | undefined {
  const { root } = readYaml(text);
  const action = root && jsonOf(root);
  const runs = isObject(action) ? action.runs : undefined;
  if (!isObject(runs) || typeof runs.using !== "string") return undefined;

  const steps = (Array.isArray(runs.steps) ? runs.steps : [])
    .filter(isObject)
    .map(({ uses, shell, if: condition }) => ({
      ...(typeof uses === "string" && { uses }),
      ...(typeof shell === "string" && { shell }),
      ...(typeof condition === "string" && { if: condition }),
    }));
  return {
    using: runs.using.toLowerCase(),
    hasPre: Boolean(runs.pre),
    hasPost: Boolean(runs.post),
    steps,
    document: action,
  };
}
