/** Reads the YAML of a GitHub file into a tree in which aliases are expanded, within limits. */
import { isAlias, isMap, isScalar, isSeq, LineCounter, type Node, parseDocument, visit } from "yaml";
import { fieldPath, type PathSegment } from "#api/field-error.ts";
import { checkYamlNesting, YamlNestingError } from "#kube/yaml.ts";
import type { Json, Scalar } from "../contract.ts";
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
export function readYaml(text: string): { readonly root?: YamlNode; readonly findings: readonly Finding[] } {
  try {
    return read(text);
  } catch (thrown) {
    if (thrown instanceof InvalidYaml) return { findings: [thrown.finding] };
    throw thrown;
  }
}

function read(text: string): { root: YamlNode; findings: Finding[] } {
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
    checkYamlNesting(text);
  } catch (thrown) {
    throw thrown instanceof YamlNestingError ? invalid(thrown.offset, thrown.message, "Check the brackets.") : thrown;
  }
  // YAML 1.2, as on GitHub: `on` and `yes` are strings. GitHub's parser reports duplicate keys.
  const options = {
    schema: "core",
    resolveKnownTags: false,
    uniqueKeys: false,
    prettyErrors: false,
    logLevel: "error",
  } as const;
  const document = parseDocument(text, options);
  const [problem] = [...document.errors, ...document.warnings.filter(({ code }) => code === "TAG_RESOLVE_FAILED")];
  if (problem !== undefined) throw invalid(problem.pos[0], problem.message, "Correct the YAML.");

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
      throw fail(`there is no anchor &${written.source}`, "Define it before you use it.");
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
    const { value, source, tag, type } = node;
    if (tag !== undefined && typeof value !== "string" && type !== "PLAIN")
      throw fail(`a quoted value cannot have the tag ${tag}`, "Remove the quotes or the tag.");
    if (typeof value === "number" && String(value) !== source) {
      const message = `${source} is read as the number ${value}, as on GitHub`;
      findings.set(offset, { ...warning(at.path, message, "Put the value in quotes."), ...at.position });
    }
    return { ...at, kind: "scalar", value: value as Scalar };
  };
  return { root: expand(document.contents, [], 0), findings: [...findings.values()] };
}

/** Resolves all aliases in one pass. The library searches the whole document for each alias. */
function aliasTargets(root: Node | null): Map<Node, Node | undefined> {
  const [anchors, targets] = [new Map<string, Node>(), new Map<Node, Node | undefined>()];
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
