/** Chooses a toolchain. A job gets the version that it asked for, or fails, unless it allows substitution. */
import { basename, dirname } from "node:path";
import semver from "semver";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { readText } from "../files.ts";
import { resolvePath } from "../inputs.ts";
import type { Installation } from "./machine.ts";
import { UnavailableError } from "./unavailable-error.ts";
import { type ToolName, versionInFile, voltaParentOf } from "./version-files.ts";
import { newestFirst, satisfies } from "./versions.ts";

export interface Release<T = Installation> {
  readonly version: string;
  /** The registry's names for this release, such as `latest`. */
  readonly tags?: readonly string[];
  /** Whether the release is what the workflow asks for. Defaults to a comparison with the range. */
  readonly matches?: boolean;
  install(): Promise<T>;
}

export interface ToolRequest<T extends Installation> {
  /** The name in messages, such as `Node.js`. */
  readonly name: string;
  /** The version as the workflow specifies it. If it is empty, the machine's default is used. */
  readonly requested: string;
  /** A version range or a registry tag. Defaults to `requested`. */
  readonly range?: string;
  /** The machine's default comes first. */
  readonly installed: readonly T[];
  /** Decides whether an installation is what the workflow asks for. Defaults to a comparison with the range. */
  readonly accepts?: (installation: T) => boolean;
  readonly describe?: (installation: T) => string;
  readonly releases?: () => Promise<readonly Release<T>[]>;
  /** Asks the registry for the newest or oldest match, even if a matching version is installed. */
  readonly resolve?: "highest" | "lowest" | undefined;
  /**
   * Whether `requested` is the action's default. The workflow then asks for no version, so any installed version can
   * replace it.
   */
  readonly isDefault?: boolean;
  /** How to get a missing version. */
  readonly advice?: string;
}

const maxDownloads = 6;
const maxBuildsOfVersion = 3;
const maxVoltaParents = 8;

const substitutionVariable = "RUNNER_ALLOW_TOOL_SUBSTITUTION";

/**
 * Fails the step, or only warns if the job allows substitution.
 *
 * @param substitute what the job gets instead, such as `Go 1.22.1`
 */
export function substituteOrFail(context: BuiltInContext, problem: string, substitute: string, advice: string): void {
  if (context.env()[substitutionVariable]?.toLowerCase() !== "true") {
    throw new StepError(
      `${problem} ${advice} To use ${substitute} instead, add --allow-tool-substitution, or set ${substitutionVariable}=true.`,
    );
  }

  context.warning(`${problem} The job uses ${substitute} instead. ${advice}`);
}

export async function selectTool<T extends Installation>(context: BuiltInContext, request: ToolRequest<T>): Promise<T> {
  const { name, requested, installed, range = requested, describe = ({ version }) => `${name} ${version}` } = request;
  const { accepts = ({ version }) => satisfies(version, range) } = request;
  const use = (installation: T) => {
    context.log(`Using ${describe(installation)} from ${installation.path}`);
    return installation;
  };

  checkArchitecture(context, name);
  const match = requested === "" ? installed[0] : newestFirst(installed).find(accepts);
  if (match !== undefined && request.resolve === undefined) return use(match);

  let reason = "it is not installed";
  let { advice = "Install it, or use a Runtime whose image has it." } = request;
  try {
    if (request.releases !== undefined) return use(await install(context, await request.releases(), request, match));
  } catch (error) {
    if (!(error instanceof UnavailableError)) throw error;

    reason = error.message;
    advice = error.advice ?? advice;
  }

  const problem = `${`${name} ${requested}`.trim()} is not available: ${reason}.`;
  const substitute = match ?? installed[0];
  if (substitute === undefined) throw new StepError(`${problem} ${advice}`);

  // Without the registry, nothing shows that an installed version is the latest or the lowest.
  const isRequested = match !== undefined && !wantsLatestOrLowest(request);
  if (!isRequested && !request.isDefault) substituteOrFail(context, problem, describe(substitute), advice);
  else context.warning(`could not check for a newer ${name}: ${reason}. The job uses ${describe(substitute)}.`);
  return use(substitute);
}

/** A mirror can list a build before it has the build's files or libraries, so a few earlier builds are also tried. */
async function install<T extends Installation>(
  context: BuiltInContext,
  releases: readonly Release<T>[],
  request: ToolRequest<T>,
  match: T | undefined,
): Promise<T> {
  const { name, resolve, installed, accepts } = request;
  let failure: { readonly version: string; readonly error: UnavailableError } | undefined;
  for (const release of candidatesOf(releases, request)) {
    const { version } = release;
    const isOlder = resolve === "highest" && match !== undefined && semver.gt(match.version, version);
    const present = isOlder
      ? match
      : installed.find((candidate) => candidate.version === version && (accepts?.(candidate) ?? true));
    try {
      const tool = present ?? (await release.install());
      if (failure !== undefined && failure.version !== version)
        context.warning(
          `could not install ${name} ${failure.version}: ${failure.error.message}. The job uses ${tool.version}.`,
        );
      return tool;
    } catch (error) {
      context.signal.throwIfAborted();
      if (!(error instanceof UnavailableError)) throw error;

      failure ??= { version, error };
    }
  }

  const advice = "Check the version in the workflow, or use a Runtime whose image has it.";
  throw failure?.error ?? new UnavailableError("the package registry has no such version for this platform", advice);
}

function candidatesOf<T extends Installation>(releases: readonly Release<T>[], request: ToolRequest<T>): Release<T>[] {
  const { requested, range = requested, resolve, isDefault } = request;
  const matching = newestFirst(releases).filter(
    ({ version, tags, matches }) => matches ?? (tags?.includes(range) || satisfies(version, range)),
  );
  const versions = [...Map.groupBy(matching, ({ version }) => version).values()];
  if (resolve === "lowest") versions.reverse();

  const allowed = wantsLatestOrLowest(request) && !isDefault ? versions.slice(0, 1) : versions;
  return allowed.flatMap((builds) => builds.slice(0, maxBuildsOfVersion)).slice(0, maxDownloads);
}

const wantsLatestOrLowest = ({
  resolve,
  requested,
}: Pick<ToolRequest<Installation>, "resolve" | "requested">): boolean =>
  resolve === "lowest" || /^(latest|current|node)/.test(requested);

function checkArchitecture(context: BuiltInContext, name: string): void {
  const requested = context.input("architecture").toLowerCase();
  const aliases: Record<string, string> = { amd64: "x64", x86_64: "x64", aarch64: "arm64" };
  if (requested === "" || (aliases[requested] ?? requested) === process.arch) return;

  const problem = `${name} for ${requested} is not available on this machine.`;
  substituteOrFail(context, problem, `${name} for ${process.arch}`, 'Remove the input "architecture".');
}

/**
 * Returns the version from an input such as `node-version`, or else from the file that `node-version-file` names, or
 * else from the first default file that has one. Returns an empty string if there is none.
 */
export function requestedVersion(
  context: BuiltInContext,
  tool: ToolName,
  {
    input = `${tool}-version`,
    defaultFiles = [] as readonly string[],
    directory = context.directories.workspace,
    readsToolchain = true,
    prefersFile = false,
  } = {},
): string {
  const named = context.input(`${input}-file`);
  if (context.input(input) !== "" && !(prefersFile && named !== "")) return context.input(input);

  const readPath = (path: string, depth: number): string | undefined =>
    readProjectFile(path, (text) => {
      const parent =
        tool === "node" && path.endsWith(".json") && depth < maxVoltaParents ? voltaParentOf(text) : undefined;
      const fileVersion = versionInFile(tool, basename(path), text, readsToolchain);
      return fileVersion ?? (parent && readPath(resolvePath(context, parent, dirname(path)), depth + 1));
    });
  const read = (file: string) => readPath(resolvePath(context, file, directory), 0);
  if (named === "") return defaultFiles.values().map(read).find(Boolean) ?? "";
  if (readText(resolvePath(context, named, directory)) === undefined) {
    throw new StepError(
      `the ${input}-file "${named}" does not exist. Check the path, and check out the repository first.`,
    );
  }

  const version = read(named);
  if (version === undefined)
    context.warning(`"${named}" does not specify a version of ${tool}, so the job uses the default version`);
  return version ?? "";
}

/** Returns undefined if the file does not exist. */
export function readProjectFile<T>(path: string, parse: (text: string) => T): T | undefined {
  const text = readText(path);
  try {
    return text === undefined ? undefined : parse(text);
  } catch (error) {
    throw new StepError(`could not parse ${path}: ${(error as Error).message}`);
  }
}
