/** Decides which of the project's own scripts an installation with its tool would run. */
import { propertiesOf } from "#util/json.ts";
import type { Project } from "../project.ts";
import { inFolder, type LocalPackage } from "./packages.ts";
import type { Tool } from "./tools.ts";

export interface OwnScript {
  readonly folder: string;
  readonly name: string;
  readonly args: readonly string[];
}

const installEvents = ["preinstall", "install", "postinstall"];
const prepareEvents = ["preprepare", "prepare", "postprepare"];
const lifecycleEvents = ["pnpm:devPreinstall", ...installEvents, "prepublish", ...prepareEvents];

/** Git hooks are of no use in a Pod, and fail outside a repository. `only-allow` would be downloaded for each job. */
const needless = /^(npx (-y |--yes )?)?(husky|lefthook|simple-git-hooks|only-allow)( [\w ./-]*)?$/;

const withoutNeedless = (script: string): string =>
  script
    .split(/(&&|;)/)
    .map((part) => (needless.test(part.trim()) ? "true" : part))
    .join("");

/** Returns the package's lifecycle scripts by their names. */
function lifecycleScripts({ manifest }: LocalPackage): Map<string, string> {
  const scripts = propertiesOf(manifest.scripts);
  return new Map(lifecycleEvents.flatMap((name) => (typeof scripts[name] === "string" ? [[name, scripts[name]]] : [])));
}

export const needsBuild = (project: Project, one: LocalPackage): boolean =>
  lifecycleScripts(one).size > 0 || project.hashes.has(inFolder(one.folder, "binding.gyp"));

interface Role {
  readonly isRoot: boolean;
  readonly isProduction: boolean;
}

function eventsOf({ kind }: Tool, { isRoot, isProduction }: Role): string[] {
  if (kind === "berry" || (kind === "yarn" && (isProduction || !isRoot))) return installEvents;
  if (!isRoot || kind === "bun") return [...installEvents, ...prepareEvents];
  return lifecycleEvents.filter((name) => name !== (kind === "pnpm" ? "prepublish" : "pnpm:devPreinstall"));
}

export function scriptsOf(project: Project, tool: Tool, one: LocalPackage, role: Role): OwnScript[] {
  const { folder, manifest } = one;
  const scripts = lifecycleScripts(one);
  const names = eventsOf(tool, role).filter((name) => withoutNeedless(scripts.get(name) ?? "true") !== "true");
  // Except in Yarn 2, running a script also runs its `pre` and `post` scripts.
  const isHook = (name: string) =>
    tool.kind !== "berry" && names.some((main) => name === `pre${main}` || name === `post${main}`);
  const run = tool.kind === "pnpm" ? ["pnpm", "--config.enable-pre-post-scripts=true", "run"] : [tool.command, "run"];

  const hasDefaultBuild =
    project.hashes.has(inFolder(folder, "binding.gyp")) &&
    manifest.gypfile !== false &&
    !scripts.has("install") &&
    !scripts.has("preinstall");
  return [
    ...(hasDefaultBuild ? [{ folder, name: "install", args: ["npm", "exec", "--call", "node-gyp rebuild"] }] : []),
    ...names.filter((name) => !isHook(name)).map((name) => ({ folder, name, args: [...run, name] })),
  ];
}

/** Returns the manifest with which the scripts run, or undefined if the project's own manifest will do. */
export function manifestForScripts(one: LocalPackage): string | undefined {
  const changed = [...lifecycleScripts(one)]
    .filter(([, script]) => withoutNeedless(script) !== script)
    .map(([name, script]) => [name, withoutNeedless(script)]);
  if (changed.length === 0) return undefined;

  const scripts = { ...propertiesOf(one.manifest.scripts), ...Object.fromEntries(changed) };
  return JSON.stringify({ ...one.manifest, scripts }, undefined, 2);
}
