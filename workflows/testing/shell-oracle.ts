/** Compares the shell reader with mvdan/sh, the parser of shfmt. */

import { type Node, parse, walk } from "sh-syntax";
import { ScriptParseError } from "../script/placement.ts";
import { sitesInShell } from "../script/shell.ts";
import { shellPlacements } from "../script/shell-placements.ts";
import type { Site } from "../script/shell-values.ts";

/** A plain word that takes the position of an expression, so that both parsers read the same text. */
export const marker = "zq";

interface Ancestor {
  readonly node: Node;
  /** The field of the parent that holds the node. */
  readonly field: string | null;
}

/** How mvdan/sh reads one position. */
interface Expected {
  readonly quoting: keyof typeof shellPlacements | "rejected";
  /** The name of the command, if the position is in an argument and the name is a plain word. */
  readonly command?: string | undefined;
}

/** The reader skips these words, because the word after them is the command. */
const prefixes = ["command", "builtin", "exec"];
const evaluated = ["ArithmExp", "ArithmCmd", "CStyleLoop", "LetClause", "ParamExp"];

/**
 * Describes each marker that the reader accepts but reads differently from mvdan/sh, or the error with which the reader
 * rejects the whole script.
 *
 * @throws ParseError if mvdan/sh rejects the script
 */
export async function disagreements(script: string, dialect: "bash" | "sh"): Promise<string[]> {
  // mvdan/sh counts bytes.
  const text = script.replace(/\P{ASCII}/gu, "?");
  const tree = await parse(text, { variant: dialect, keepComments: true });
  const spans = [...text.matchAll(new RegExp(marker, "g"))].map(({ index }) => ({
    start: index,
    end: index + marker.length,
    source: marker,
    sourceStart: index,
  }));
  const sites = sitesInShell(text, spans, dialect);
  const around = (offset: number) => JSON.stringify(text.slice(Math.max(0, offset - 60), offset + 20));
  if (sites instanceof ScriptParseError) return [`${sites.message}: ${around(sites.offset)}`];

  const expected = new Map<number, Expected>();
  const path: Ancestor[] = [];
  walk(tree, {
    enter(node, _parent, field) {
      path.unshift({ node, field });
      if (!["Lit", "SglQuoted", "Comment"].includes(node.type)) return;

      for (const { start } of spans) {
        if (node.start <= start && start < node.end) expected.set(start, expectedAt(start, path, text));
      }
    },
    exit: () => void path.shift(),
  });

  return spans.flatMap(({ start }, index) => {
    const [site, wanted] = [sites[index], expected.get(start)];
    return site && wanted && agrees(site, wanted) ? [] : [`expected ${JSON.stringify(wanted)}: ${around(start)}`];
  });
}

/** A rejection is always safe. Other tests check that the reader accepts enough. */
function agrees({ placement, command }: Site, expected: Expected): boolean {
  if (!("write" in placement)) return true;
  if (expected.quoting === "rejected" || placement !== shellPlacements[expected.quoting]) return false;
  return expected.command === undefined || expected.command === command.command;
}

/** @param path the nodes that contain the offset, the innermost first */
function expectedAt(offset: number, path: readonly Ancestor[], text: string): Expected {
  if (path.some(({ node }) => node.type === "CmdSubst" && node.backquotes)) return { quoting: "rejected" };
  if (path[0]?.node.type === "Comment") return { quoting: "double" };

  // Quoting starts afresh in each statement, even inside a substitution.
  const inStatement = path.slice(
    0,
    path.findIndex(({ node }) => node.type === "Stmt"),
  );
  const sourceOf = (node: Node | null | undefined) => (node ? text.slice(node.start, node.end) : "");
  const nodes = inStatement.map(({ node }) => node);
  const isDocument = inStatement.some(({ field }) => field === "hdoc");
  const call = nodes.find((node) => node.type === "CallExpr");
  const [name] = call?.args ?? [];
  const isRejected =
    nodes.some((node) => evaluated.includes(node.type)) ||
    inStatement.some(({ field }) => field === "index") ||
    nodes.some((node) => node.type === "BinaryTest" && /^-(eq|ne|[lg][te])/.test(text.slice(node.opPos.offset))) ||
    (isDocument && nodes.some((node) => node.type === "Redirect" && /['"\\]/.test(sourceOf(node.word)))) ||
    name?.start === offset;
  if (isRejected) return { quoting: "rejected" };

  const single = nodes.find((node) => node.type === "SglQuoted");
  const isDouble = isDocument || nodes.some((node) => node.type === "DblQuoted");
  const quoting = single ? (single.dollar ? "dollarSingle" : "single") : isDouble ? "double" : "unquoted";
  const command =
    name !== undefined && name.end <= offset
      ? sourceOf(name)
      : sourceOf(nodes.find((node) => node.type === "DeclClause")?.variant);
  return { quoting, command: /^[\w./[-]+$/.test(command) && !prefixes.includes(command) ? command : undefined };
}
