/**
 * Makes the toolchains use the job's home directory, even if they ignore `HOME` or the image points them to a shared
 * directory.
 */
import { cpSync, existsSync } from "node:fs";
import { userInfo } from "node:os";
import { unlessErrno } from "#util/fallback.ts";
import type { JobDirectories } from "../built-in.ts";
import type { Environment } from "../secrets.ts";
import { createRustupHome } from "./rustup-home.ts";
import { shortDirectory } from "./short-directory.ts";

interface Home {
  /** The directory in the job's home. */
  readonly path: string;
  /** Sets the variable even if the image does not. Other toolchains derive their directory from `HOME`. */
  readonly always?: boolean;
  /** The directory for programs, which is added to `PATH` together with the variable. */
  readonly bin?: string;
  /** The machine's settings, such as mirrors, of which the job gets a copy. */
  readonly settings?: readonly string[];
}

const homes: Readonly<Record<string, Home>> = {
  XDG_CONFIG_HOME: { path: ".config", always: true },
  XDG_DATA_HOME: { path: ".local/share" },
  RUSTUP_HOME: { path: ".rustup" },
  CARGO_HOME: { path: ".cargo", settings: ["config.toml", "config"] },
  GOPATH: { path: "go", bin: "go/bin" },
  GOBIN: { path: "go/bin", bin: "go/bin" },
  MAVEN_USER_HOME: { path: ".m2", always: true, settings: ["settings.xml", "settings-security.xml", "toolchains.xml"] },
  GRADLE_USER_HOME: { path: ".gradle", always: true, settings: ["gradle.properties", "init.gradle", "init.d"] },
  GEM_HOME: { path: ".gem", always: true, bin: ".gem/bin" },
  COMPOSER_HOME: { path: ".config/composer", settings: ["config.json"] },
  PYTHONUSERBASE: { path: ".local" },
  PIPX_HOME: { path: ".local/share/pipx" },
  PIPX_BIN_DIR: { path: ".local/bin" },
  UV_TOOL_DIR: { path: ".local/share/uv/tools" },
  UV_TOOL_BIN_DIR: { path: ".local/bin" },
  PNPM_HOME: { path: ".local/share/pnpm", bin: ".local/share/pnpm" },
  BUN_INSTALL_BIN: { path: ".local/bin" },
};

/** The directories in the home that are on `PATH` on GitHub's Ubuntu runners. */
const githubBins = [".local/bin", ".cargo/bin", ".config/composer/vendor/bin", ".dotnet/tools"];

/**
 * The JVM reads its home from the user database. `JAVA_TOOL_OPTIONS` would reach every JVM, but makes each one print a
 * message.
 */
const jvmOptions = ["MAVEN_OPTS", "SBT_OPTS", "ANT_OPTS"];

const isShared = (env: Environment, name: string): boolean =>
  env.RUNNER_SHARED_HOMES?.split(/[\s,]+/).includes(name) === true;

function movedHomes(env: Environment): [string, Home][] {
  return Object.entries(homes).filter(([name, { always }]) => (always || env[name]) && !isShared(env, name));
}

function machineHome(env: Environment): string {
  try {
    return env.RUNNER_USER_HOME ?? userInfo().homedir;
  } catch {
    // A Pod can run as a user that its image does not list.
    return "/nonexistent";
  }
}

/** The machine's `RUSTUP_HOME`. @param env the environment of the Run */
export const machineRustupHome = (env: Environment): string => env.RUSTUP_HOME || `${machineHome(env)}/.rustup`;

export function createHomes({ home }: JobDirectories, env: Environment): void {
  if (!isShared(env, "RUSTUP_HOME")) createRustupHome(machineRustupHome(env), `${home}/.rustup`);

  copySettings(movedHomes(env), home, env);
}

/**
 * Moves the directories of the Java build tools into the home of a job that has not moved them, as in a kruntimes
 * workflow. Returns the variables to export. A directory that a variable already names stays where it is.
 */
export function createJvmHomes(directories: JobDirectories, env: Environment): Record<string, string> {
  const { home } = directories;
  const moved = movedHomes(env).filter(([name]) => /^(MAVEN|GRADLE)_/.test(name) && !env[name]);
  copySettings(moved, home, env);
  return {
    ...Object.fromEntries(moved.map(([name, { path }]) => [name, `${home}/${path}`])),
    ...(!env.MAVEN_USER_HOME && jvmHomeVariables(directories, env)),
  };
}

/** A file that an earlier step has written is kept. */
function copySettings(moved: readonly [string, Home][], home: string, env: Environment): void {
  const options = { recursive: true, dereference: true, force: false };
  for (const [name, { path, settings = [] }] of moved) {
    for (const file of settings) {
      const source = `${env[name] || `${machineHome(env)}/${path}`}/${file}`;
      // The toolchain could not use settings that the job's user cannot read either.
      const copy = () => cpSync(source, `${home}/${path}/${file}`, options);
      if (existsSync(source) && source !== `${home}/${path}/${file}`) unlessErrno(["EACCES"], copy);
    }
  }
}

/** Returns the variables that replace the variables of the Run. The workflow's `env` overrides them. */
export function homeVariables({ home }: JobDirectories, env: Environment): Record<string, string> {
  const moved = movedHomes(env);
  const bins = new Set([...githubBins, ...moved.flatMap(([, { bin }]) => bin ?? [])]);
  return {
    ...Object.fromEntries(moved.map(([name, { path }]) => [name, `${home}/${path}`])),
    // The image's gems stay available. The empty entry at the end adds Ruby's default directories.
    ...(env.GEM_HOME && { GEM_PATH: `${env.GEM_HOME}:${env.GEM_PATH ?? ""}` }),
    PATH: [...[...bins].map((bin) => `${home}/${bin}`), env.PATH ?? "/usr/local/bin:/usr/bin:/bin"].join(":"),
  };
}

/**
 * Adds the job's home to the options of the Java build tools. Workflows often set these variables, so their values are
 * kept.
 */
export function jvmHomeVariables(directories: JobDirectories, env: Environment): Record<string, string> {
  // The tools split their options at spaces, and the link in the short directory has none.
  const home = /\s/.test(directories.home) ? `${shortDirectory(directories) ?? " "}/home` : directories.home;
  if (/\s/.test(home) || isShared(env, "MAVEN_USER_HOME")) return {};

  const missing = jvmOptions.filter((name) => !env[name]?.includes("-Duser.home="));
  return Object.fromEntries(missing.map((name) => [name, `-Duser.home=${home} ${env[name] ?? ""}`.trim()]));
}

/** Keeps the temporary directory that the executor has given the JVM, if the job sets its own `JAVA_TOOL_OPTIONS`. */
export function jvmTmpVariables(inherited: Environment, env: Environment): Record<string, string> {
  const [property] = /^-Djava\.io\.tmpdir="[^"]*"/.exec(inherited.JAVA_TOOL_OPTIONS ?? "") ?? [];
  const options = env.JAVA_TOOL_OPTIONS ?? "";
  return property === undefined || options.includes(property) ? {} : { JAVA_TOOL_OPTIONS: `${property} ${options}` };
}
