/** Keeps what a job installs inside the job, because a Pod or a developer's machine runs many jobs. */
import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { shellQuote } from "#util/shell-quote.ts";
import type { JobDirectories } from "../built-in.ts";
import type { Environment } from "../secrets.ts";
import { findProgram } from "./process.ts";
import { shortDirectory } from "./short-directory.ts";

function writeScript(path: string, command: readonly string[]): void {
  // Debian's sh drops variables such as INPUT_NODE-VERSION. With -p, bash does not run the file in BASH_ENV.
  const shell = existsSync("/bin/bash") ? "/bin/bash -p" : "/bin/sh";
  writeFileSync(path, `#!${shell}\nexec ${command.map(shellQuote).join(" ")} "$@"\n`, { mode: 0o755 });
}

/**
 * Returns a program that starts the Node.js that the runner uses. In a Pod, Node.js runs through the loader that the
 * injector brought, so `process.execPath` is that loader. The script corrects it, because actions use it to start more
 * processes.
 */
export function nodeLauncher(directories: JobDirectories, execPath = process.execPath): string {
  if (!isLoader(execPath)) return execPath;

  const path = `${directories.job}/node`;
  if (existsSync(path)) return path;

  writeFileSync(`${path}.cjs`, `process.execPath = process.argv[0] = ${JSON.stringify(path)};\n`);
  writeScript(path, nodeCommand(directories, execPath));
  return path;
}

const isLoader = (execPath: string): boolean => execPath.endsWith("/lib/ld.so");

/**
 * Returns the command that {@link nodeLauncher} runs. It needs no shell, so an action receives all of its inputs in
 * every image.
 */
export function nodeCommand({ job }: JobDirectories, execPath = process.execPath): readonly [string, ...string[]] {
  if (!isLoader(execPath)) return [execPath];

  const lib = dirname(execPath);
  return [execPath, "--library-path", lib, `${dirname(lib)}/node`, "--require", `${job}/node.cjs`];
}

/**
 * Creates a virtual environment for the job's default Python, so that `pip install` works without root and changes
 * nothing outside the job. The packages of the image stay available.
 */
export function createPython({ job }: JobDirectories, env: Environment): void {
  const python = findProgram("python3", env.PATH);
  const directory = `${job}/python`;
  if (python === undefined || existsSync(directory)) return;

  // Installing pip would take seconds, and the pip of the base installation also works in the virtual environment.
  const { status } = spawnSync(python, ["-m", "venv", "--without-pip", "--system-site-packages", directory], {
    stdio: "ignore",
  });
  if (status !== 0) {
    rmSync(directory, { recursive: true, force: true });
    return;
  }

  for (const name of ["pip", "pip3"]) writeScript(`${directory}/bin/${name}`, [`${directory}/bin/python`, "-m", "pip"]);
  const prefix = dirname(dirname(python));
  // In a local run, a virtual environment on PATH belongs to the user's shell, and a job on GitHub would not have its
  // packages.
  if (env.RUNNER_USER_HOME === undefined && existsSync(`${prefix}/pyvenv.cfg`)) inheritPackages(prefix, directory);
}

/**
 * Makes the packages of the image's virtual environment available. Their programs must also find the packages that the
 * job adds.
 */
function inheritPackages(image: string, jobPrefix: string): void {
  for (const version of readdirSync(`${jobPrefix}/lib`)) {
    const packages = `lib/${version}/site-packages`;
    writeFileSync(
      `${jobPrefix}/${packages}/image.pth`,
      `import site; site.addsitedir(${JSON.stringify(`${image}/${packages}`)})\n`,
    );
  }

  for (const name of readdirSync(`${image}/bin`)) {
    const program = `${image}/bin/${name}`;
    const target = `${jobPrefix}/bin/${name}`;
    const stats = statSync(program, { throwIfNoEntry: false });
    if (existsSync(target) || !stats?.isFile() || stats.size > 65_536) continue;
    if (/^#!\S*python/.test(readFileSync(program, "utf8"))) writeScript(target, [`${jobPrefix}/bin/python`, program]);
  }
}

/** Returns the variables that give the job a separate npm prefix, Python and temporary directory. */
export function toolchainVariables(directories: JobDirectories, env: Environment): Record<string, string> {
  const { job, home } = directories;
  const short = shortDirectory(directories);
  // On a local cluster, the path contains the Pod's UID. npm takes any UID for a token, and does not print such a path.
  const alias = short !== undefined && /[0-9a-f]{8}(-[0-9a-f]{4}){3}-/.test(home) ? `${short}/home` : undefined;
  const prefix = `${alias === undefined ? job : job.replace(home, alias)}/npm`;
  return {
    TMPDIR: `${short ?? job}/tmp`,
    NPM_CONFIG_PREFIX: prefix,
    ...(alias !== undefined && { NPM_CONFIG_CACHE: `${alias}/.npm` }),
    // npm reads both spellings, and an image might set this one.
    ...(env.npm_config_prefix !== undefined && { npm_config_prefix: prefix }),
    ...(existsSync(`${job}/python`) && { PATH: `${job}/python/bin:${env.PATH}` }),
  };
}

/**
 * Adds the directories for `npm install -g` and `corepack enable` to a search path. On GitHub, both write next to
 * `node`, so they get the same precedence here. Corepack writes next to the `corepack` that it finds on the path, so
 * the job gets a link to it.
 */
export function withGlobalPackages({ job }: JobDirectories, path: string): string {
  const jobDirectories = [`${job}/npm/bin`, `${job}/corepack`];
  const others = path.split(":").filter((directory) => !jobDirectories.includes(directory));
  const node = findProgram("node", others.join(":"));
  const corepack = findProgram("corepack", others.join(":"));
  if (corepack !== undefined) link(corepack, `${job}/corepack/corepack`);

  const at = others.findIndex((directory) =>
    [node, corepack].some((program) => program && dirname(program) === directory),
  );
  return others.toSpliced(at < 0 ? others.length : at, 0, ...jobDirectories).join(":");
}

function link(target: string, path: string): void {
  if (existsSync(path) && readlinkSync(path) === target) return;

  mkdirSync(dirname(path), { recursive: true });
  rmSync(path, { force: true });
  symlinkSync(target, path);
}
