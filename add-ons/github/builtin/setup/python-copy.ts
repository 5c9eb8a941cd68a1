/**
 * Gives a job a Python that has only pip, and into which the job can install packages without changing the machine.
 *
 * A virtual environment would not behave like GitHub's Python: uv skips it when it looks for an interpreter,
 * `uv pip install --system` would change the machine's Python, and `pip install --user` fails. Instead, the job gets a
 * copy of the executable beside links to the standard library. Python then takes that directory for its installation.
 */
import { constants, copyFileSync, existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join, normalize, relative } from "node:path";
import { isInside } from "#util/paths.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { jobPythons, namesIn } from "../files.ts";
import { run } from "../programs.ts";
import { newJobDirectory } from "../tools/machine.ts";
import { listWheels } from "../tools/pypi.ts";
import { UnavailableError } from "../tools/unavailable-error.ts";
import { newestFirst, satisfies } from "../tools/versions.ts";
import { inspectPython, type Python, versionedName } from "./python-installations.ts";

export interface JobPython {
  readonly prefix: string;
  readonly path: string;
  /** Where pip installs programs. On Debian, this is `local/bin`. */
  readonly scripts: string;
}

export async function createJobPython(context: BuiltInContext, base: Python): Promise<JobPython> {
  // Cached virtual environments refer to this directory, so it has the same name in every job.
  const version = base.implementation === "CPython" ? base.version : base.release;
  const prefix = join(jobPythons(context.directories), `${versionedName(base)}-${version}`);
  const path = join(prefix, "bin/python");
  // As on GitHub, a second step for the same version keeps the packages that the job has installed.
  const existing = existsSync(path) ? await inspectPython(context, path) : undefined;
  if (existing !== undefined) return { prefix, path, scripts: existing.scripts };

  rmSync(prefix, { recursive: true, force: true });
  const python =
    (await copyInstallation(context, base, prefix)) ?? (await createVirtualEnvironment(context, base, prefix));
  try {
    const wheels = await seedWheels(context, base);
    const pip = wheels.find((wheel) => basename(wheel).startsWith("pip-")) ?? "";
    const flags = ["--isolated", "--no-index", "--no-compile", "--ignore-installed", "--disable-pip-version-check"];
    await run(context, python.path, ["-E", "-s", join(pip, "pip"), "install", ...flags, ...wheels], { capture: true });
  } catch (error) {
    if (!(error instanceof UnavailableError)) throw error;

    context.warning(`Python ${base.version} has no pip: ${error.message}`);
  }

  return python;
}

/** Returns undefined if this build of Python does not find its installation relative to its executable. */
async function copyInstallation(context: BuiltInContext, base: Python, prefix: string): Promise<JobPython | undefined> {
  if (!isInside({ path: normalize(base.stdlib), directory: normalize(base.prefix) })) return undefined;

  const link = (directory: string, wanted: (name: string) => boolean, to = relative(base.prefix, directory)) => {
    const target = join(prefix, to);
    mkdirSync(target, { recursive: true });
    for (const name of namesIn(directory).filter(wanted)) {
      if (!existsSync(join(target, name))) symlinkSync(join(directory, name), join(target, name));
    }
  };

  link(base.stdlib, (name) => !["site-packages", "dist-packages", "EXTERNALLY-MANAGED"].includes(name));
  mkdirSync(join(prefix, relative(base.prefix, base.stdlib), "site-packages"));
  link(join(base.prefix, "lib"), (name) => /^lib.*\.(so|dylib|a)\b/.test(name));
  // This directory is for LD_LIBRARY_PATH, where the other libraries of a conda package would replace the machine's.
  link(join(base.prefix, "lib"), (name) => /^libpython.*\.so/.test(name), "libpython");
  link(join(base.prefix, "lib/pkgconfig"), (name) => name.startsWith("python"));
  link(
    join(base.prefix, "include"),
    (name) => name === basename(base.stdlib) || name.startsWith(`${versionedName(base)}m`),
  );
  link(join(base.prefix, "bin"), (name) => name.startsWith("libpypy") || name === `${versionedName(base)}-config`);
  const path = join(prefix, "bin/python");
  copyFileSync(base.path, path, constants.COPYFILE_FICLONE);
  const [major, minor] = base.version.split(".");
  const aliases = [`python${major}`, `python${major}.${minor}`, versionedName(base)];
  if (base.implementation === "PyPy") aliases.push("pypy", `pypy${major}`);

  for (const alias of new Set(aliases)) symlinkSync("python", join(prefix, "bin", alias));
  const config = `${versionedName(base)}-config`;
  if (existsSync(join(prefix, "bin", config))) symlinkSync(config, join(prefix, `bin/python${major}-config`));

  // GitHub's builds also have this link, and some actions run `$pythonLocation/python`.
  symlinkSync("bin/python", join(prefix, "python"));
  const copy = await inspectPython(context, path);
  return copy?.prefix === prefix && isInside({ path: copy.scripts, directory: prefix })
    ? { prefix, path, scripts: copy.scripts }
    : undefined;
}

async function createVirtualEnvironment(context: BuiltInContext, base: Python, prefix: string): Promise<JobPython> {
  context.warning(
    `${base.path} cannot be copied, so the job gets a virtual environment. "pip install --user" and "uv pip install --system" do not install into it.`,
  );
  await run(context, base.path, ["-m", "venv", "--clear", "--without-pip", prefix]);
  return { prefix, path: join(prefix, "bin/python"), scripts: join(prefix, "bin") };
}

/**
 * Returns the wheels that `ensurepip` would install. Debian ships them separately, so pip might have to be downloaded.
 */
async function seedWheels(context: BuiltInContext, base: Python): Promise<string[]> {
  for (const directory of [join(base.stdlib, "ensurepip/_bundled"), base.wheels]) {
    const names = namesIn(directory).filter((name) => /^(pip|setuptools)-.*\.whl$/.test(name));
    if (names.some((name) => name.startsWith("pip-"))) return names.map((name) => join(directory, name));
  }

  const wheel = newestFirst(await listWheels(context, "pip")).find(
    ({ version, python, isYanked }) =>
      !isYanked && satisfies(version, "*") && satisfies(base.version.replace(/-.*/, ""), python),
  );
  if (wheel === undefined) throw new UnavailableError("the package index has no pip for this version");

  const path = join(newJobDirectory(context, "pip"), wheel.fileName);
  writeFileSync(path, await wheel.download());
  return [path];
}
