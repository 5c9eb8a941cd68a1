/** Finds the Python interpreters on the machine and on conda-forge. */
import { realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { z } from "zod";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { isFile, namesIn } from "../files.ts";
import { captureOutput } from "../programs.ts";
import { condaReleases } from "../tools/conda.ts";
import { findFiles, searchPath, which } from "../tools/machine.ts";
import type { Release } from "../tools/select.ts";
import { UnavailableError } from "../tools/unavailable-error.ts";
import { versionIn } from "../tools/versions.ts";
import { programs } from "./gen/programs.gen.ts";
import { isRequestedPython, type PythonOptions } from "./python-request.ts";

const locations = [
  "TOOLS/Python*/*/*/bin/python",
  "TOOLS/PyPy/*/*/bin/python",
  "~/.pyenv/versions/*/bin/python",
  "~/.local/share/uv/python/*/bin/python",
  "~/.local/share/mise/installs/python/*/bin/python",
  "~/.asdf/installs/python/*/bin/python",
];

const Python = z.object({
  path: z.string(),
  implementation: z.string(),
  version: z.string().transform(versionIn).pipe(z.string()),
  release: z.string(),
  isFreeThreaded: z.boolean(),
  prefix: z.string(),
  stdlib: z.string(),
  /** Where pip installs programs. */
  scripts: z.string(),
  /** Where a Linux distribution keeps the wheel of pip. */
  wheels: z.string(),
});
export type Python = z.infer<typeof Python>;

export async function inspectPython(context: BuiltInContext, path: string): Promise<Python | undefined> {
  // With the library of an earlier step's Python, another patch release would report that Python's version.
  const libraries = context
    .env()
    .LD_LIBRARY_PATH?.split(":")
    .filter((directory) => basename(directory) !== "libpython");
  const env = { LD_LIBRARY_PATH: libraries?.join(":") };

  const args = ["-E", "-s", "-c", programs["describe_python.py"]];
  const output = await captureOutput(context, path, args, { cwd: "/", env });
  return output?.startsWith("{") ? Python.safeParse(JSON.parse(output)).data : undefined;
}

/** The machine's default comes first. */
export async function findPythons(context: BuiltInContext): Promise<Python[]> {
  // The shims of pyenv are slow, and work only for the selected version. The versions are in a directory beside them.
  const onPath = searchPath(context).flatMap((directory) =>
    basename(directory) === "shims"
      ? findFiles(context, [`${dirname(directory)}/versions/*/bin/python`])
      : namesIn(directory)
          .filter((name) => /^(python|pypy|graalpy)(\d(\.\d+t?)?)?$/.test(name))
          .map((name) => join(directory, name)),
  );
  const others = [...onPath, ...findFiles(context, locations)].filter(isFile).map((path) => realpathSync(path));
  const paths = new Set([which(context, "python3") ?? [], others].flat());
  const found = await Promise.all([...paths].map((path) => inspectPython(context, path)));
  return found.filter((python) => python !== undefined);
}

export async function pythonReleases(
  context: BuiltInContext,
  requested: string,
  options: PythonOptions,
): Promise<Release<Python>[]> {
  if (/^(pypy|graalpy)/i.test(requested))
    throw new UnavailableError("it is not installed, and only CPython can be downloaded");

  const releases = (await condaReleases(context, "python")).filter(({ build }) => !/pypy|graalpy|debug/.test(build));
  return releases.map(({ version, build, install }) => {
    const isFreeThreaded = /_cp\d+t$/.test(build);
    return {
      version,
      matches: isRequestedPython(
        { implementation: "CPython", version, release: version, isFreeThreaded },
        requested,
        options,
      ),
      async install() {
        const name = isFreeThreaded ? "Python-freethreaded" : "Python";
        const python = await inspectPython(context, await install({ name, executable: "bin/python" }));
        if (python === undefined) throw new UnavailableError("the downloaded program does not run on this machine");
        return python;
      },
    };
  });
}

/** Such as `python3.13t` or `pypy3.11`. */
export function versionedName({ implementation, version, isFreeThreaded }: Python): string {
  const name = { CPython: "python", PyPy: "pypy" }[implementation] ?? "graalpy";
  return `${name}${version.split(".", 2).join(".")}${isFreeThreaded ? "t" : ""}`;
}
