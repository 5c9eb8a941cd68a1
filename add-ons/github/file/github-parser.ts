/** Validates a workflow with GitHub's parser. */
import { FeatureFlags } from "@actions/expressions/features";
import { convertConcurrency } from "@actions/workflow-parser/model/converter/concurrency";
import { convertOn } from "@actions/workflow-parser/model/converter/events";
import { handleTemplateTokenErrors } from "@actions/workflow-parser/model/converter/handle-errors";
import { convertJobs } from "@actions/workflow-parser/model/converter/jobs";
import { JSONObjectReader } from "@actions/workflow-parser/templates/json-object-reader";
import type { ObjectReader } from "@actions/workflow-parser/templates/object-reader";
import { TemplateSchema } from "@actions/workflow-parser/templates/schema/index";
import { MappingDefinition } from "@actions/workflow-parser/templates/schema/mapping-definition";
import { TemplateContext, TemplateValidationErrors } from "@actions/workflow-parser/templates/template-context";
import { readTemplate } from "@actions/workflow-parser/templates/template-reader";
import {
  BooleanToken,
  LiteralToken,
  MappingToken,
  NullToken,
  NumberToken,
  SequenceToken,
  StringToken,
  type TemplateToken,
} from "@actions/workflow-parser/templates/tokens/index";
import { NoOperationTraceWriter } from "@actions/workflow-parser/templates/trace-writer";
// The package does not export its schema, and its entry point imports the schema in a way that Node.js rejects.
import definitions from "../../../node_modules/@actions/workflow-parser/dist/workflow-v1.0.min.json" with {
  type: "json",
};
import { error, type Finding } from "./model.ts";
import { nodesOf, type YamlNode } from "./yaml.ts";

const maxErrors = 50;

let schema: TemplateSchema | undefined;

function loadSchema(): TemplateSchema {
  const loaded = TemplateSchema.load(new JSONObjectReader(undefined, JSON.stringify(definitions)));
  // Otherwise, the parser mistakes a key such as `constructor` for a known key, and crashes.
  for (const definition of Object.values(loaded.definitions))
    if (definition instanceof MappingDefinition) Object.setPrototypeOf(definition.properties, null);
  return loaded;
}

const converters: Readonly<Record<string, (context: TemplateContext, token: TemplateToken) => unknown>> = {
  on: convertOn,
  jobs: convertJobs,
  concurrency: convertConcurrency,
};

export function githubFindings(root: YamlNode): Finding[] {
  const errors = validate(withoutDispatchSettings(root), "workflow-root");
  if (errors.length > 0) return errors;
  // GitHub's editor checks the triggers more strictly than GitHub does, which catches typos that GitHub silently
  // ignores.
  return validate(root, "workflow-root-strict")
    .filter(({ path }) => /^on\b/.test(path))
    .map((finding) => ({
      ...finding,
      severity: "warning",
      advice: "Check the syntax of this trigger in GitHub's documentation.",
    }));
}

/**
 * GitHub tolerates mistakes in `on.workflow_dispatch`. An error there would also keep the parser from checking the
 * other keys.
 */
function withoutDispatchSettings(node: YamlNode): YamlNode {
  if (node.kind !== "map") return node;
  if (node.path === "on.workflow_dispatch") return { ...node, members: [] };
  if (node.path !== "" && node.path !== "on") return node;
  return { ...node, members: node.members.map(({ key, value }) => ({ key, value: withoutDispatchSettings(value) })) };
}

function validate(root: YamlNode, definition: string): Finding[] {
  const nodes = nodesOf(root);
  schema ??= loadSchema();
  const context = new TemplateContext(
    new TemplateValidationErrors(maxErrors, 500),
    schema,
    new NoOperationTraceWriter(),
  );
  context.state.featureFlags = new FeatureFlags({ all: true });
  const workflow = readTemplate(context, definition, new TreeReader(root, nodes), undefined);
  if (context.errors.count === 0 && workflow instanceof MappingToken) {
    for (const { key, value } of workflow)
      handleTemplateTokenErrors(value, context, undefined, () => converters[key.toString()]?.(context, value));
  }

  return context.errors
    .getErrors()
    .filter(({ rawMessage }) => !falsePositive.test(rawMessage))
    .map(({ rawMessage, range }) => {
      const { path, position } = nodes[(range?.start.line ?? 1) - 1] ?? root;
      return { ...error(path, plain(rawMessage), adviceFor(path)), ...position };
    });
}

/** The converters reject expressions in some places where the schema, and GitHub itself, allow them. */
const falsePositive = /^Unexpected type '(Basic|Insert)ExpressionToken'/;

const tokenNames: Readonly<Record<string, string>> = { Mapping: "map", Sequence: "list", Null: "empty value" };
const tokenName = (type: string): string => tokenNames[type] ?? type.toLowerCase();

/** Rewords a message of the parser, which can mention the parser's classes. */
function plain(message: string): string {
  const [, found, expected] = /^Unexpected type '(\w+)Token' .* The type '(\w+)Token' was expected/.exec(message) ?? [];
  if (found !== undefined && expected !== undefined)
    return `unexpected ${tokenName(found)}; the value must be a ${tokenName(expected)}`;
  return message.replace(/^[A-Z](?=[a-z ])/, (first) => first.toLowerCase()).replace(/\.$/, "");
}

const adviceFor = (path: string): string =>
  path.endsWith("[<<]")
    ? "GitHub does not support merge keys. Use an alias as the whole value."
    : "GitHub rejects this too. See the workflow syntax for GitHub Actions.";

type Event = TemplateToken | "end";

/**
 * Presents a tree to GitHub's parser. The line of each token is the number of its node, so that an error leads back to
 * the field.
 */
class TreeReader implements ObjectReader {
  readonly #events: readonly Event[];
  #next = 0;

  constructor(root: YamlNode, nodes: readonly YamlNode[]) {
    const numbers = new Map(nodes.map((node, index) => [node, index + 1]));
    const eventsOf = (node: YamlNode): Event[] => {
      const start = { line: numbers.get(node) ?? 1, column: 1 };
      const range = { start, end: start };
      if (node.kind === "list")
        return [new SequenceToken(undefined, range, undefined), ...node.items.flatMap(eventsOf), "end"];
      if (node.kind === "map") {
        const members = node.members.flatMap(({ key, value }) => [...eventsOf(key), ...eventsOf(value)]);
        return [new MappingToken(undefined, range, undefined), ...members, "end"];
      }

      const { value } = node;
      // GitHub accepts any Unicode space in an expression, but the published lexer does not.
      if (typeof value === "string")
        return [new StringToken(undefined, range, value.replace(/[^\S\n]/g, " "), undefined)];
      if (typeof value === "number") return [new NumberToken(undefined, range, value, undefined)];
      return [
        value === null
          ? new NullToken(undefined, range, undefined)
          : new BooleanToken(undefined, range, value, undefined),
      ];
    };

    this.#events = eventsOf(root);
  }

  #take<T extends Event>(matches: (event: Event | undefined) => event is T): T | undefined {
    const event = this.#events[this.#next];
    if (!matches(event)) return undefined;

    this.#next++;
    return event;
  }

  allowLiteral = () => this.#take((event) => event instanceof LiteralToken);
  allowSequenceStart = () => this.#take((event) => event instanceof SequenceToken);
  allowMappingStart = () => this.#take((event) => event instanceof MappingToken);
  allowSequenceEnd = () => this.#take((event) => event === "end") !== undefined;
  allowMappingEnd = this.allowSequenceEnd;
  validateStart(): void {}
  validateEnd(): void {}
}
