import { sha256 } from "#util/hash.ts";
import type { Project } from "../../project.ts";
import { type Planned, planPython } from "../plan.ts";
import type { Container, PlanRequest } from "../plan-types.ts";
import { locate } from "../target.ts";

export type Tree = Readonly<Record<string, string>>;

export interface PlanOptions extends Partial<Container> {
  readonly install?: PlanRequest["install"];
  readonly isFunction?: boolean;
  /** The paths of symbolic links. */
  readonly links?: readonly string[];
}

export const projectOf = (tree: Tree, links: readonly string[] = []): Project => ({
  hashes: new Map([...Object.keys(tree), ...links].map((path) => [path, sha256(tree[path] ?? "")])),
  links: new Set(links),
  texts: new Map(Object.entries(tree)),
});

/** By default, the container's pip uses PyPI. */
export function planOf(
  tree: Tree,
  { install = {}, isFunction = false, links, ...settings }: PlanOptions = {},
): Planned {
  const project = projectOf(tree, links);
  const location = locate(project, install);
  if (location === undefined) throw new Error("the project has no dependency file");

  const container = { pipSettings: {}, uvIndexes: [], namesFiles: false, ...settings };
  return planPython({ project, install, isFunction, container }, location);
}
