/** What the machine is, and which programs it already has. */
import { chmodSync, mkdirSync, mkdtempSync, realpathSync, symlinkSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { isFile, namesIn } from "../files.ts";
import { UnavailableError } from "./unavailable-error.ts";
import { versionIn } from "./versions.ts";

export interface Installation {
  /** A semantic version. */
  readonly version: string;
  /** The executable. */
  readonly path: string;
}

/** Node's own report is unreliable here, because a Pod runs the bundled Node with the C library that comes with it. */
export const isMusl = (): boolean => namesIn("/lib").some((name) => name.startsWith("ld-musl-")) && !hasGlibc();

const hasGlibc = () => ["/lib64", "/lib"].flatMap(namesIn).some((name) => name.startsWith("ld-linux-"));

/** The architecture as `uname -m` reports it on Linux. */
export const cpuName = (): string => ({ x64: "x86_64", arm64: "aarch64" })[process.arch as string] ?? process.arch;

export const searchPath = (context: BuiltInContext): string[] =>
  (context.env().PATH ?? "").split(":").filter(isAbsolute);

export const which = (context: BuiltInContext, program: string): string | undefined =>
  searchPath(context)
    .map((directory) => join(directory, program))
    .find(isFile);

/**
 * Returns the files that match patterns in which `*` stands for any part of a name. `~` is the home directory of the
 * user who started a local run, where version managers keep their installations, and `TOOLS` is a tool cache.
 */
export function findFiles(context: BuiltInContext, patterns: readonly string[]): string[] {
  const { RUNNER_USER_HOME: userHome } = context.env();
  const roots: Record<string, readonly string[]> = {
    "": ["/"],
    "~": userHome ? [userHome] : [],
    TOOLS: [context.directories.toolCache, "/opt/hostedtoolcache"],
  };
  const found = patterns.flatMap((pattern) => {
    const [root = "", ...names] = pattern.split("/");
    return names.reduce((parents, name) => parents.flatMap((parent) => expand(parent, name)), roots[root] ?? []);
  });
  return [...new Set(found)].filter(isFile);
}

function expand(directory: string, pattern: string): string[] {
  const [before = "", after] = pattern.split("*");
  if (after === undefined) return [join(directory, pattern)];

  const names = namesIn(directory).filter(
    (name) => !name.startsWith(".") && name.startsWith(before) && name.endsWith(after),
  );
  return names.map((name) => join(directory, name));
}

/** Returns the installations that work, starting with the first on `PATH`. */
export async function findInstalled(
  context: BuiltInContext,
  program: string,
  patterns: readonly string[] = [],
  args: readonly string[] = ["--version"],
): Promise<Installation[]> {
  const onPath = searchPath(context).map((directory) => join(directory, program));
  const byTarget = Map.groupBy([...onPath.filter(isFile), ...findFiles(context, patterns)], (path) =>
    realpathSync(path),
  );
  const paths = [...byTarget.values()].flatMap((links) => links.slice(0, 1));
  const found = await Promise.all(paths.map((path) => probe(context, path, args)));
  return found.filter((installation) => installation !== undefined);
}

export async function probe(
  context: BuiltInContext,
  path: string,
  args: readonly string[] = ["--version"],
): Promise<Installation | undefined> {
  // In a project's directory, some programs would download the version that the project asks for, and report that
  // version.
  const env = { COREPACK_ENABLE_NETWORK: "0", GOTOOLCHAIN: "local", RUSTUP_AUTO_INSTALL: "0" };
  const { code, stdout, stderr } = await context.exec(path, args, { cwd: "/", env, capture: true });
  // Java and Python 2 print their version as an error.
  const version = code === 0 ? versionIn(stdout || stderr) : undefined;
  return version === undefined ? undefined : { version, path };
}

/** A download can need a newer or different C library than the image has. It must then not enter the tool cache. */
export async function checkExecutable(context: BuiltInContext, path: string, args?: readonly string[]): Promise<void> {
  if (isFile(path)) chmodSync(path, 0o755);
  if ((await probe(context, path, args)) !== undefined) return;

  const { stderr } = await context.exec(path, args ?? ["--version"], { cwd: "/", capture: true });
  const cause = stderr.replaceAll(`${path}: `, "").trim().split("\n", 1)[0]?.slice(0, 200);
  throw new UnavailableError(`the downloaded program does not run on this machine${cause ? ` (${cause})` : ""}`);
}

/** Returns the named programs that are in the same directory as an executable. */
export function siblings(executable: string, names: readonly string[]): Record<string, string> {
  const programs = names.map((name) => [name, join(dirname(executable), name)] as const);
  return Object.fromEntries(programs.filter(([, path]) => isFile(path)));
}

export function newJobDirectory(context: BuiltInContext, name: string): string {
  const parent = join(context.directories.job, "toolchains");
  mkdirSync(parent, { recursive: true });
  return mkdtempSync(join(parent, `${name}-`));
}

/**
 * Puts programs on `PATH` through links in a new directory of the job. Adding a directory such as `/usr/bin` would hide
 * the tools of earlier steps, and a program that writes beside itself would change the shared tool cache.
 */
export function addPrograms(context: BuiltInContext, programs: Readonly<Record<string, string>>): string {
  const directory = newJobDirectory(context, "bin");
  for (const [name, path] of Object.entries(programs)) symlinkSync(path, join(directory, name));
  context.addPath(directory);
  return directory;
}
