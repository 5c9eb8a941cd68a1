/** Renders the reference of the TypeScript SDK from the exports of its index.ts. */
import type { ESTree } from "rolldown/utils";
import { kinds } from "#api/crd/kinds.ts";
import { anchor, codeBlock, escapeTags, paragraph } from "../markdown.ts";
import { pageName } from "./kind-page.ts";
import { withSchemaFields } from "./schema-interface.ts";
import {
  type Declared,
  docBefore,
  exportedNames,
  findDeclaration,
  type Module,
  parseModule,
} from "./typescript-module.ts";

const groups = [
  ["Functions", "FunctionDeclaration"],
  ["Interfaces", "TSInterfaceDeclaration"],
  ["Errors", "ClassDeclaration"],
  ["Types", "TSTypeAliasDeclaration"],
  ["Constants", "VariableDeclaration"],
] as const;

export function typescriptSdkPage(): string {
  const index = parseModule(import.meta.resolve("#sdk/index.ts"));
  const names = exportedNames(index).sort();
  const exported = names.map((name) => {
    const declared = findDeclaration(index, name);
    if (declared === undefined)
      throw new Error(`the TypeScript SDK exports ${name}, but its declaration was not found`);
    return { name, declared: withSchemaFields(declared) };
  });
  const grouped = groups.map(([title, type]) => ({
    title,
    entries: exported.filter(
      ({ declared }) => (arrowFunctionOf(declared.node) ? "FunctionDeclaration" : declared.node.type) === type,
    ),
  }));
  return [
    "# TypeScript SDK reference",
    "",
    "This page lists every export of the `kruntimes` npm package. Start with [`connect`](#connect), which uses your kubeconfig, or",
    "with [`connectGateway`](#connectgateway), which needs only the gateway's URL and a token.",
    "",
    ...grouped.map(
      ({ title, entries }) => `- ${title}: ${entries.map(({ name }) => `[${name}](${anchor(name)})`).join(", ")}`,
    ),
    "",
    ...grouped.flatMap(({ title, entries }) => [
      `## ${title}`,
      "",
      ...entries.flatMap(({ name, declared }) => [
        ...section(`### ${name}`, signatureOf(name, declared), declared.doc),
        ...paragraph(kindLink(name)),
        ...(kindLink(name) === "" ? membersOf(declared, names) : []).flatMap((member) =>
          section(`#### ${name}.${member.name}`, member.signature, member.doc),
        ),
      ]),
    ]),
  ].join("\n");
}

function section(heading: string, signature: string, doc: string): string[] {
  return [heading, "", ...codeBlock("ts", signature), ...paragraph(docToMarkdown(doc))];
}

/** The types of the API objects are derived from schemas, so their fields are listed on the page of their kind. */
function kindLink(name: string): string {
  const kind = name === "ArtifactRef" ? "Run" : name.replace(/(Spec|Status|Phase)$/, "");
  const entry = Object.values(kinds).find(({ resource }) => resource.kind === kind);
  return entry === undefined ? "" : `For details, see the [${kind} reference](${pageName(entry)}).`;
}

const source = ({ text }: Module, start: number, end: number) => text.slice(start, end).trim().replace(/;$/, "");

function signatureOf(name: string, { module, node }: Declared): string {
  switch (node.type) {
    case "FunctionDeclaration":
    case "ClassDeclaration":
    case "TSInterfaceDeclaration":
      return source(module, node.start, node.body?.start ?? node.end);
    case "VariableDeclaration": {
      const arrow = arrowFunctionOf(node);
      if (arrow !== undefined)
        return `function ${name}${source(module, arrow.start, arrow.body.start).replace(/\s*=>$/, "")}`;

      // The resource constants have no type annotation. Their type follows from the type argument of the call that
      // creates them.
      const init = node.declarations[0]?.init;
      const kind = module.url.endsWith("/api/resources.ts") && init?.type === "CallExpression" && init.typeArguments;
      if (kind) return `const ${name}: ResourceType${source(module, kind.start, kind.end)}`;
      return source(module, node.start, node.end);
    }
    default:
      return source(module, node.start, node.end);
  }
}

function arrowFunctionOf(node: ESTree.Declaration): ESTree.ArrowFunctionExpression | undefined {
  const init = node.type === "VariableDeclaration" ? node.declarations[0]?.init : undefined;
  return init?.type === "ArrowFunctionExpression" ? init : undefined;
}

interface Member {
  readonly name: string;
  readonly signature: string;
  readonly doc: string;
}

/**
 * The public members of an interface or class, including those that it inherits from a type that has no section on the
 * page.
 */
function membersOf({ module, node }: Declared, exported: readonly string[]): Member[] {
  if (node.type !== "TSInterfaceDeclaration" && node.type !== "ClassDeclaration") return [];

  const bases =
    node.type === "TSInterfaceDeclaration" ? node.extends.map(({ expression }) => expression) : [node.superClass];
  const own = node.body.body.flatMap((member) => memberOf(module, member));
  const inherited = bases.flatMap((base) => {
    const isHidden = base?.type === "Identifier" && !exported.includes(base.name);
    const declared = isHidden ? findDeclaration(module, base.name) : undefined;
    return declared === undefined ? [] : membersOf(withSchemaFields(declared), exported);
  });
  const all = [...own, ...inherited.filter(({ name }) => !own.some((member) => member.name === name))];
  // Every error class sets `name` to its class name, and only the SDK constructs errors.
  return node.type === "ClassDeclaration" ? all.filter(({ name }) => name !== "name" && name !== "constructor") : all;
}

function memberOf(module: Module, node: ESTree.TSSignature | ESTree.ClassElement): Member[] {
  if (!("key" in node) || node.key.type !== "Identifier") return [];

  const end = node.type === "MethodDefinition" ? (node.value.body?.start ?? node.end) : node.end;
  const signature = source(module, node.start, end).replaceAll("\n  ", "\n");
  return [{ name: node.key.name, signature, doc: docBefore(module, node) }];
}

/** Converts the tags of a doc comment to a Markdown list. */
export function docToMarkdown(doc: string): string {
  const text = escapeTags(doc.replace(/\{@link ([^}]+)\}/g, "`$1`"));
  const [description = "", ...tags] = text.split(/(?:^|\s+)@(?=param|returns|throws)/);
  const items = tags.map((tag) =>
    tag
      .replace(/\s+/g, " ")
      .replace(/^param (\S+)/, "- `$1`:")
      .replace(/^returns/, "- Returns")
      .replace(/^throws (?:\{(\w+)\})?/, "- Throws $1"),
  );
  return [description, items.join("\n")].filter((part) => part !== "").join("\n\n");
}
