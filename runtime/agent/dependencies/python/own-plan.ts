/** Describes the project's own packages, so that the agent need not read the source again. This module is pure. */
import type { RunInstall } from "#api/kinds/run-inputs.ts";
import { propertiesOf } from "#util/json.ts";
import { at } from "../documents.ts";
import type { Project } from "../project.ts";
import type { Build } from "./build-requirements.ts";
import { buildSystemOf, gitVersionVariable, scmVariable } from "./build-system.ts";
import type { LocalProject, OwnPackages } from "./plan-types.ts";
import { pyprojectIn } from "./pyproject.ts";
import { packageName } from "./requirements.ts";

export interface OwnDetails {
  readonly builds: readonly Build[];
  /** The variables that replace the versions from Git. */
  readonly versionVariables: readonly string[];
  /** The directories of the packages that take their version from setuptools-scm. */
  readonly scmDirectories: readonly string[];
  /** What a project that fails to build still provides. */
  readonly unbuilt: {
    readonly name: string | undefined;
    readonly version: string;
    readonly commands: [string, string][];
  };
}

export const unknownVersion = "0+unknown";

/** Returns the version that replaces the one from Git. A Secret must not reach a job this way. */
export function pretendedVersion({ env = [] }: RunInstall, variable: string): string {
  return env.find(({ name }) => name === variable)?.value?.match(/^[\w.+!-]+$/)?.[0] ?? unknownVersion;
}

export function ownDetails(project: Project, directory: string, { locals, root }: OwnPackages): OwnDetails {
  const all = [...locals, ...(root ? [root] : [])];
  const pyproject = pyprojectIn(project, directory);

  // Only uv knows where these come from, and a package of the same name in the index would be the wrong one.
  const pinned = new Set(Object.keys(propertiesOf(at(pyproject, "tool", "uv", "sources"))).map(packageName));
  const toBuild = (local: LocalProject): Build => ({ ...local, extras: [], ...buildSystemOf(project, local.path) });
  const builds = all.map(toBuild).filter(({ requires }) => !requires.some((line) => pinned.has(packageName(line))));

  const field = (key: string) => at(pyproject, "project", key) ?? at(pyproject, "tool", "poetry", key);
  const word = (value: unknown) => (typeof value === "string" && /^\w[\w.+!-]{0,99}$/.test(value) ? value : undefined);
  const isCommand = (entry: [string, unknown]): entry is [string, string] =>
    /^\w[\w.-]{0,99}$/.test(entry[0]) && typeof entry[1] === "string" && /^[\w.]+:[\w.]+$/.test(entry[1]);

  return {
    builds,
    versionVariables: [...new Set(all.flatMap(({ path }) => gitVersionVariable(project, path) ?? []))],
    scmDirectories: all.map(({ path }) => path).filter((path) => gitVersionVariable(project, path) === scmVariable),
    unbuilt: {
      name: word(field("name")),
      version: word(field("version")) ?? unknownVersion,
      commands: Object.entries(propertiesOf(field("scripts"))).filter(isCommand),
    },
  };
}
