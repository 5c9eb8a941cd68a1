/** Reads the YAML of a GitHub file into a tree in which aliases are expanded, within limits. */
import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  visit,
  type YAMLError,
} from "yaml";
import { fieldPath, type PathSegment } from "#api/kubernetes/field-error.ts";
import { checkYamlLimits, YamlLimitError } from "#util/yaml-limits.ts";
import type { Json, Scalar } from "#workflows/step-runner/protocol.ts";
import { error, type Finding, type Position, warning } from "./model.ts";

/** Real workflows stay far below these limits. The last two limits apply after aliases are expanded. */
export const fileLimits = {
  characters: 512 * 1024,
  depth: 50,
  values: 50_000,
  expandedCharacters: 1024 * 1024,
} as const;

export type YamlNode = { readonly path: string; readonly position: Position } & (
  | { readonly kind: "scalar"; readonly value: Scalar }
  | { readonly kind: "list"; readonly items: readonly YamlNode[] }
  | { readonly kind: "map"; readonly members: readonly { readonly key: YamlKey; readonly value: YamlNode }[] }
);
type YamlKey = YamlNode & { readonly kind: "scalar"; readonly value: string };

class InvalidYaml extends Error {
  readonly finding: Finding;

  constructor(finding: Finding) {
    super(finding.message);
    this.finding = finding;
  }
}

/** @returns no tree if the text has an error */
export function readYaml(
  text: string,
  repairs = 0,
): { readonly root?: YamlNode; readonly findings: readonly Finding[] } {
  try {
    return read(text, repairs);
  } catch (thrown) {
    if (thrown instanceof InvalidYaml) return { findings: [thrown.finding] };
    throw thrown;
  }
}

function read(text: string, repairs: number): { root: YamlNode; findings: readonly Finding[] } {
  const lines = new LineCounter();
  lines.addNewLine(0);
  for (const { index } of text.matchAll(/\n/g)) lines.addNewLine(index + 1);
  const positionOf = (offset = 0): Position => {
    const { line, col } = lines.linePos(offset);
    return { line, column: col };
  };

  const invalid = (offset: number | undefined, message: string, advice: string, path = "") =>
    new InvalidYaml({ ...error(path, message, advice), ...positionOf(offset) });
  if (text.length > fileLimits.characters)
    throw invalid(
      0,
      `the file has ${text.length} characters, but the limit is ${fileLimits.characters}`,
      "Split the file.",
    );

  try {
    checkYamlLimits(text);
  } catch (thrown) {
    throw thrown instanceof YamlLimitError ? invalid(thrown.offset, thrown.message, "Check the brackets.") : thrown;
  }

  const document = parse(text);
  const [problem] = errorsIn(document);
  if (problem !== undefined) {
    const repaired = repairs < maxRepairs && repairs * text.length < fileLimits.characters && indented(text, problem);
    const second = repaired ? readYaml(repaired, repairs + 1) : undefined;
    if (second?.root !== undefined) return { root: second.root, findings: second.findings };
    throw invalid(problem.pos[0], problem.message, "Correct the YAML.");
  }

  const targets = aliasTargets(document.contents);
  const findings = new Map<number, Finding>();
  const used = { values: 0, characters: 0 };
  const expand = (written: unknown, segments: readonly PathSegment[], fallback: number): YamlNode => {
    const offset = (written as Node | null)?.range?.[0] ?? fallback;
    const at = { path: fieldPath(...segments), position: positionOf(offset) };
    const fail = (message: string, advice: string) =>
      invalid(offset, message, advice, fieldPath(...segments.slice(0, 6)));
    const node = isAlias(written) ? targets.get(written) : written;
    if (isAlias(written) && node === undefined)
      throw fail(`there is no anchor &${written.source}`, "Define the anchor before you use it.");
    if (segments.length > fileLimits.depth)
      throw fail(
        `lists and maps are nested more than ${fileLimits.depth} levels deep`,
        "Check that no alias contains itself.",
      );

    used.characters += isScalar(node) ? String(node.value).length : 0;
    if (++used.values > fileLimits.values || used.characters > fileLimits.expandedCharacters) {
      const limits = `${fileLimits.values} values or ${fileLimits.expandedCharacters} characters`;
      throw fail(
        `with its aliases expanded, the file has more than ${limits}`,
        "Use fewer aliases, or split the file.",
      );
    }

    if (isSeq(node))
      return {
        ...at,
        kind: "list",
        items: node.items.map((item, index) => expand(item, [...segments, index], offset)),
      };
    if (isMap(node)) {
      const members = node.items.map((pair) => {
        const key = expand(pair.key, segments, offset);
        if (key.kind !== "scalar")
          throw fail("a key cannot be a list or a map", "Put quotes around text that starts with { or [.");

        const name = String(key.value ?? "");
        const value = expand(pair.value, [...segments, name], (pair.key as Node | null)?.range?.[0] ?? offset);
        return { key: { ...key, path: value.path, value: name }, value };
      });
      return { ...at, kind: "map", members };
    }

    if (!isScalar(node)) return { ...at, kind: "scalar", value: null };

    const { source, tag = "!", type } = node;
    const value = tag.endsWith(":float") && /^[-+]?\d+$/.test(source ?? "") ? Number(source) : node.value;
    // The library returns a string if the tag is unknown or does not match the value.
    if (!/^!$|:str$/.test(tag) && (typeof value === "string" || type !== "PLAIN"))
      throw fail(`the value cannot have the tag ${tag}`, "Remove the tag.");
    if (typeof value === "number" && String(value) !== source) {
      const message = `${source} is read as the number ${value}, as on GitHub`;
      findings.set(offset, { ...warning(at.path, message, "Put the value in quotes."), ...at.position });
    }

    return { ...at, kind: "scalar", value: value as Scalar };
  };

  return { root: expand(document.contents, [], 0), findings: [...findings.values()] };
}

/** Parses YAML 1.2, as GitHub does: `on` and `yes` are strings. GitHub's parser reports duplicate keys. */
const parse = (text: string): Document.Parsed =>
  parseDocument(text, {
    schema: "core",
    resolveKnownTags: false,
    uniqueKeys: false,
    prettyErrors: false,
    logLevel: "error",
  });

/** GitHub allows a comment directly after a bracket or a quote. */
const errorsIn = ({ errors }: Document.Parsed): YAMLError[] =>
  errors.filter(({ message }) => !message.startsWith("Comments must be separated"));

const maxRepairs = 20;

/**
 * GitHub allows the lines of a quoted string, or of a list in brackets, to have any indentation. Indents the line that
 * has too little.
 */
function indented(text: string, { message, pos: [offset] }: YAMLError): string | undefined {
  const isQuoted = /^Missing closing .quote/.test(message);
  if (!isQuoted && !/^Flow .* must be sufficiently indented/.test(message)) return undefined;

  const start = (isQuoted ? text.indexOf("\n", offset) : text.lastIndexOf("\n", offset)) + 1;
  const previous = text.slice(text.lastIndexOf("\n", start - 2) + 1, start);
  return start === 0
    ? undefined
    : `${text.slice(0, start)}${" ".repeat(previous.search(/[^ -]/) + 1)}${text.slice(start)}`;
}

/** Resolves all aliases in one pass. The library searches the whole document for each alias. */
function aliasTargets(root: Node | null): Map<Node, Node | undefined> {
  const anchors = new Map<string, Node>();
  const targets = new Map<Node, Node | undefined>();
  visit(root, {
    Node(_, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

export function jsonOf(node: YamlNode): Json {
  if (node.kind === "list") return node.items.map(jsonOf);
  if (node.kind === "map") return Object.fromEntries(node.members.map(({ key, value }) => [key.value, jsonOf(value)]));
  return typeof node.value === "number" && !Number.isFinite(node.value) ? String(node.value) : node.value;
}

/** Lists a node and everything in it, in the order of the file. A key comes before its value. */
export function nodesOf(node: YamlNode): YamlNode[] {
  if (node.kind === "scalar") return [node];

  const children = node.kind === "list" ? node.items : node.members.flatMap(({ key, value }) => [key, value]);
  return [node, ...children.flatMap(nodesOf)];
}
