/** Only a transition produces a phase, and only a statechart decides what an event means in a phase. */
import { type ESTree, parseSync, Visitor } from "rolldown/utils";
import type { Finding } from "./architecture.ts";

/** The code that can write a status. Other code builds objects with a phase only to select or display them. */
const writers = /^(controllers|machines|runtime|add-ons\/[^/]+\/(agent|controller))\//;
const exempt = /\.test\.ts$|\/testing\/|^machines\/lib\//;

const initialPhases: ReadonlySet<string> = new Set(["Pending", "Waiting"]);

/** The names under which observers know the object whose lifecycle a machine describes. */
const subjects: Readonly<Record<string, string>> = {
  batchMachine: "batch",
  functionMachine: "owner",
  persistentWorkspaceMachine: "workspace",
  runMachine: "run",
  workflowActionMachine: "action",
  workflowRunMachine: "run",
};

export function checkPhases(file: string, text: string): Finding[] {
  if (!writers.test(file) || exempt.test(file)) return [];
  if (!/\bphase\b/.test(text)) return [];

  const { program } = parseSync(file, text);
  const finding = (message: string) => (node: ESTree.Node) => ({
    file,
    line: text.slice(0, node.start).split("\n").length,
    message,
  });
  return [
    ...producedPhases(program, file.startsWith("machines/")).map(
      finding("only a transition may produce a phase; send an event to the statechart instead"),
    ),
    ...ownPhaseReads(program, text).map(
      finding("an observer must not read its subject's phase; handle the event only in the states where it applies"),
    ),
  ];
}

const isKey = (node: ESTree.Node, key: string) =>
  (node.type === "Identifier" && node.name === key) || (node.type === "Literal" && node.value === key);

const isPhaseKey = (node: ESTree.Node) => isKey(node, "phase");

/** Finds objects that get a constant phase, copies of an object with another phase, and assignments to a phase. */
function producedPhases(program: ESTree.Program, isMachine: boolean): ESTree.Node[] {
  const found: ESTree.Node[] = [];
  const constants = new Map<string, readonly string[]>();
  /** An initial phase is allowed in these nodes, where it stands for a status that does not exist yet. */
  const defaults: ESTree.Node[] = [];
  const literalsOf = (node: ESTree.Node | null): readonly string[] => {
    switch (node?.type) {
      case "Literal":
        return /^[A-Z]/.test(String(node.value)) ? [String(node.value)] : [];
      case "Identifier":
        return constants.get(node.name) ?? [];
      case "ConditionalExpression":
        return [node.consequent, node.alternate].flatMap(literalsOf);
      case "LogicalExpression":
        return literalsOf(node.right).filter((phase) => !initialPhases.has(phase));
      case "ParenthesizedExpression":
      case "TSAsExpression":
      case "TSSatisfiesExpression":
        return literalsOf(node.expression);
      default:
        return [];
    }
  };

  const allowIfConstructor = (name: ESTree.Node | null, node: ESTree.Node) => {
    if (isMachine && name?.type === "Identifier" && /^(stored$|(new|restore)[A-Z])/.test(name.name))
      defaults.push(node);
  };

  new Visitor({
    LogicalExpression: ({ right }) => void defaults.push(right),
    AssignmentPattern: ({ right }) => void defaults.push(right),
    CallExpression: (node) => allowIfConstructor(node.callee, node),
    FunctionDeclaration: (node) => allowIfConstructor(node.id, node),
    VariableDeclarator(node) {
      allowIfConstructor(node.id, node);
      if (node.id.type === "Identifier") constants.set(node.id.name, literalsOf(node.init));
    },
    AssignmentExpression({ left }) {
      if (left.type === "MemberExpression" && isPhaseKey(left.property)) found.push(left);
    },
    ObjectExpression({ properties }) {
      const phase = properties.find((each) => each.type === "Property" && isPhaseKey(each.key));
      if (phase?.type !== "Property") return;
      // The value of a snapshot comes from a machine.
      if (phase.value.type === "MemberExpression" && isKey(phase.value.property, "value")) return;

      const literals = literalsOf(phase.value);
      const isDefault = defaults.some(({ start, end }) => start <= phase.start && phase.end <= end);
      const overrides = properties.some((each) => each.type === "SpreadElement" && each.start < phase.start);
      const isInitial = isDefault && literals.every((literal) => initialPhases.has(literal));
      if (literals.length > 0 ? !isInitial : overrides) found.push(phase);
    },
  }).visit(program);
  return found;
}

/** The type of an observer's `status` has no phase. This finds reads through the subject's Kubernetes object. */
function ownPhaseReads(program: ESTree.Program, text: string): ESTree.Node[] {
  const tables = [...text.matchAll(/const \w+: Observers<\s*typeof (\w+)/g)];
  const names = tables.flatMap(([, machine = ""]) => subjects[machine] ?? []);
  if (names.length === 0) return [];

  const ownStatus = new RegExp(`^\\(?(seen\\.)?(${names.join("|")})\\??\\.status( \\?\\?.*)?$`);
  const isOwnStatus = (node: ESTree.Node | null) => node !== null && ownStatus.test(text.slice(node.start, node.end));
  const found: ESTree.Node[] = [];
  new Visitor({
    MemberExpression(node) {
      if (isPhaseKey(node.property) && isOwnStatus(node.object)) found.push(node);
    },
    VariableDeclarator({ id, init }) {
      if (id.type !== "ObjectPattern" || !isOwnStatus(init)) return;

      found.push(...id.properties.filter((each) => each.type === "Property" && isPhaseKey(each.key)));
    },
  }).visit(program);
  return found;
}
