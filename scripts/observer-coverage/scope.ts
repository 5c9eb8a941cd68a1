/** Derives from the source which functions and constants the observers of a lifecycle use. */
import { type ESTree, parseSync } from "rolldown/utils";
import { observerTables } from "../statecharts-diff/event-sources.ts";
import type { Declaration, SourceTree } from "../statecharts-diff/source-tree.ts";
import { referencesIn } from "../statecharts-diff/syntax.ts";

export interface Scope {
  readonly declarations: readonly Declaration[];
  /** The selectors of the boundaries at which the search stopped. */
  readonly reachedBoundaries: ReadonlySet<string>;
}

/** A selector is a folder with a trailing slash, a file, or `FILE#NAME`. */
export function selects(selector: string, { file, name }: Declaration): boolean {
  return selector.endsWith("/") ? file.startsWith(selector) : [file, `${file}#${name}`].includes(selector);
}

/** The path tests already take every transition of a statechart. */
const isStatechart = ({ file, name }: Declaration) => file.startsWith("machines/") && name.endsWith("Machine");

/** Returns the observers, the `roots`, and everything that they use up to the `boundaries`. */
export function scopeOf(
  tree: SourceTree,
  statecharts: readonly string[],
  roots: readonly string[],
  boundaries: readonly string[],
): Scope {
  const modules = new Modules(tree);
  const tables = statecharts.flatMap((name) => tableSelectors(tree, name));
  const reached = new Set([...tables, ...roots].flatMap((selector) => modules.select(selector)));
  const reachedBoundaries = new Set<string>();

  for (const declaration of reached) {
    for (const used of modules.usedBy(declaration)) {
      const boundary = boundaries.find((selector) => selects(selector, used));
      if (boundary !== undefined) reachedBoundaries.add(boundary);
      else if (!isStatechart(used)) reached.add(used);
    }
  }

  return { declarations: [...reached], reachedBoundaries };
}

function tableSelectors(tree: SourceTree, statechart: string): string[] {
  const tables = observerTables(tree, statechart);
  if (tables.length === 0) throw new RangeError(`the statechart "${statechart}" has no table of the type Observers`);
  return tables.map(({ file, name }) => `${file}#${name}`);
}

interface Module {
  readonly statements: readonly ESTree.Node[];
  /** The statements that exist at run time. */
  readonly values: ReadonlyMap<Declaration, ESTree.Node>;
}

class Modules {
  readonly #tree: SourceTree;
  readonly #parsed = new Map<string, Module>();

  constructor(tree: SourceTree) {
    this.#tree = tree;
  }

  select(selector: string): Declaration[] {
    const [path = ""] = selector.split("#");
    const selected = [...this.#tree.files.keys()]
      .filter((file) => file.startsWith(path))
      .flatMap((file) => [...this.#read(file).values.keys()])
      .filter((declaration) => selects(selector, declaration));
    if (selected.length === 0) throw new RangeError(`"${selector}" matches no function or constant`);
    return selected;
  }

  usedBy(declaration: Declaration): Declaration[] {
    const node = this.#read(declaration.file).values.get(declaration);
    const references = node === undefined ? [] : referencesIn(node, new Set());
    return references.flatMap(([name]) => this.#resolve(declaration.file, name));
  }

  /** Follows a name through imports and re-exports. A global or an installed package has no declaration. */
  #resolve(file: string, name: string): Declaration[] {
    const { statements, values } = this.#read(file);
    const own = [...values.keys()].filter((each) => name === "*" || each.name.split(/[^\w$]+/).includes(name));
    if (own.length > 0) return own;

    return statements.flatMap((statement) => {
      const path = "source" in statement && statement.source?.type === "Literal" ? statement.source.value : undefined;
      const source = typeof path === "string" ? this.#tree.resolve(file, path) : undefined;
      const original = originalName(statement, name);
      return source === undefined || original === undefined ? [] : this.#resolve(source, original);
    });
  }

  #read(file: string): Module {
    const known = this.#parsed.get(file);
    if (known !== undefined) return known;

    const statements = file.endsWith(".ts") ? parseSync(file, this.#tree.files.get(file) ?? "").program.body : [];
    const values = new Map<Declaration, ESTree.Node>();
    for (const [index, declaration] of this.#tree.declarationsOf(file).entries()) {
      const statement = statements[index];
      const node = statement?.type === "ExportNamedDeclaration" ? statement.declaration : statement;
      if (node && /^(Function|Variable|Class)Declaration$/.test(node.type)) values.set(declaration, node);
    }

    this.#parsed.set(file, { statements, values });
    return { statements, values };
  }
}

const textOf = (node: ESTree.ModuleExportName): string => (node.type === "Identifier" ? node.name : node.value);

/** Returns the name that an import or a re-export has in its source, or `*` for the whole module. */
function originalName(statement: ESTree.Node, name: string): string | undefined {
  switch (statement.type) {
    case "ImportDeclaration": {
      const specifier = statement.specifiers.find(({ local }) => local.name === name);
      return specifier && (specifier.type === "ImportSpecifier" ? textOf(specifier.imported) : "*");
    }
    case "ExportNamedDeclaration": {
      const specifier = statement.specifiers.find(({ exported }) => textOf(exported) === name);
      return specifier && textOf(specifier.local);
    }
    case "ExportAllDeclaration":
      return name;
    default:
      return undefined;
  }
}
