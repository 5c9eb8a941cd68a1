/** Derives from the source which code reports or sends each event. */
import { dirname } from "node:path";
import { type ESTree, parseSync, Visitor } from "rolldown/utils";
import type { SourceLocation } from "./code.ts";
import type { Declaration, SourceTree } from "./source-tree.ts";

export interface EventSource extends SourceLocation {
  readonly role: "Observer" | "Sender";
}

const folderOf = (file: string, depth: number) => `${dirname(file).split("/", depth).join("/")}/`;

const camelCase = (name: string) => name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());

/** Returns the files that name the machine of a statechart, or the type of its events. */
function driversOf({ files }: SourceTree, statechart: string): string[] {
  const mention = new RegExp(`\\b(${camelCase(statechart)}Machine|${camelCase(`-${statechart}`)}Event)\\b`);
  return [...files]
    .filter(([file, text]) => (file.startsWith("machines/") || text.includes('"#machines/')) && mention.test(text))
    .map(([file]) => file)
    .filter((file) => file !== "machines/index.ts");
}

/** Returns the tables that are annotated as `Observers` of a statechart, and the tables that they spread. */
export function observerTables(tree: SourceTree, statechart: string): Declaration[] {
  const annotation = new RegExp(`Observers<\\s*typeof ${camelCase(statechart)}Machine\\b`);
  const tables = [...tree.files]
    .flatMap(([file, text]) => (annotation.test(text) ? tree.declarationsOf(file) : []))
    .filter(({ text }) => /^(export )?const /.test(text) && annotation.test(text));
  for (const table of tables) {
    for (const [, name] of table.text.matchAll(/\.\.\.(\w+)/g)) {
      const declares = new RegExp(`^(export )?(const|function) ${name}\\b`, "m");
      const file = [...tree.withImports([table.file])].find((each) => declares.test(tree.files.get(each) ?? ""));
      // A constant in `machines/` with events as its keys holds transitions.
      if (file === undefined || file.startsWith("machines/")) continue;
      if (tables.some((table) => table.file === file && table.name === name)) continue;

      tables.push(
        ...tree.declarationsOf(file).filter((each) => each.name === name && /\b[A-Z_]{3,}[:(]/.test(each.text)),
      );
    }
  }

  return tables;
}

/** Returns the observers of each event. For an event without an observer, returns the code that constructs it. */
export function eventSources(
  tree: SourceTree,
  statechart: string,
  events: readonly string[],
): Record<string, EventSource[]> {
  const tables = observerTables(tree, statechart);
  const drivers = driversOf(tree, statechart);
  const senders = drivers.filter((file) => !file.startsWith("machines/"));
  const components = senders.map((file) => folderOf(file, 2));
  const neighbors = [...tree.files.keys()].filter((file) => components.some((folder) => file.startsWith(folder)));
  const imported = [...tree.withImports(drivers)];
  const candidates = [
    drivers.filter((file) => file !== `machines/${statechart}/machine.ts`),
    imported.filter((file) => neighbors.includes(file)),
    neighbors,
    imported,
  ];
  const strings = new Map<string, ReadonlyMap<unknown, number>>();
  const senderIn = (file: string, event: string): EventSource[] => {
    const text = tree.files.get(file) ?? "";
    if (!text.includes(`"${event}"`)) return [];
    if (!strings.has(file)) strings.set(file, literalValues(file, text));

    const offset = strings.get(file)?.get(event);
    return offset === undefined ? [] : [{ role: "Sender", file, line: text.slice(0, offset).split("\n").length }];
  };

  const sourcesOf = (event: string): EventSource[] => {
    const key = new RegExp(`(^|[{,])\\s*${event}[:(,]`);
    let found = tables.flatMap(({ file, line, text }): EventSource[] => {
      const index = text.split("\n").findIndex((each) => key.test(each));
      return index < 0 ? [] : [{ role: "Observer", file, line: line + index }];
    });
    // Statecharts share event names, so the search stops at the nearest files that have the name.
    for (const files of candidates) if (found.length === 0) found = files.flatMap((file) => senderIn(file, event));
    if (found.length > 0) return found;

    // Another folder can send the event through a function that a driver exports.
    const usesDriver = ({ file }: EventSource) => [...tree.withImports([file])].some((each) => senders.includes(each));
    return [...tree.files.keys()].flatMap((file) => senderIn(file, event)).filter(usesDriver);
  };

  return Object.fromEntries([...new Set(events)].map((event) => [event, sourcesOf(event)]));
}

/** Returns the offset at which each literal first appears outside types and comparisons. */
function literalValues(file: string, text: string): Map<unknown, number> {
  const offsets = new Map<unknown, number>();
  const skipped = new Set<ESTree.Node | null>();
  new Visitor({
    TSLiteralType: ({ literal }) => void skipped.add(literal),
    BinaryExpression: ({ right }) => void skipped.add(right),
    SwitchCase: ({ test }) => void skipped.add(test),
    Literal(node) {
      if (!skipped.has(node) && !offsets.has(node.value)) offsets.set(node.value, node.start);
    },
  }).visit(parseSync(file, text).program);
  return offsets;
}
