/** The `cache` input of `actions/setup-python`. For Pipenv and Poetry, a hit restores the installed packages. */
import { join, resolve } from "node:path";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { cacheDependencies, projectDirectories } from "../cache/dependencies.ts";
import { resolvePath } from "../inputs.ts";
import { run } from "../programs.ts";

interface SelectedPython {
  readonly version: string;
  readonly path: string;
}

async function pip(context: BuiltInContext, { version }: SelectedPython): Promise<void> {
  const { PIP_CACHE_DIR, XDG_CACHE_HOME } = context.env();
  const directories = [resolvePath(context, PIP_CACHE_DIR || `${XDG_CACHE_HOME || "~/.cache"}/pip`)];
  const files = ["**/requirements.txt", "**/pyproject.toml"];
  await cacheDependencies(context, { name: `pip-${version}`, directories, files, requiresFiles: true });
}

/** An environment for another lock file would have packages that the project no longer declares. */
const environmentCache = { requiresFiles: true, isExact: true };

async function pipenv(context: BuiltInContext, { version }: SelectedPython): Promise<void> {
  const directories = [resolvePath(context, "~/.local/share/virtualenvs")];
  await cacheDependencies(context, {
    name: `pipenv-${version}`,
    directories,
    files: ["**/Pipfile.lock"],
    ...environmentCache,
  });
}

async function poetry(context: BuiltInContext, { version, path }: SelectedPython): Promise<void> {
  const files = ["**/poetry.lock"];
  const projects = projectDirectories(context, files);
  const directories: string[] = [];
  for (const cwd of projects) {
    const setting = async (name: string) =>
      (await run(context, "poetry", ["config", name], { cwd, capture: true })).trim();
    directories.push(resolve(cwd, await setting("virtualenvs.path")));
    if ((await setting("virtualenvs.in-project")) === "true") directories.push(join(cwd, ".venv"));
  }

  await cacheDependencies(context, { name: `poetry-${version}`, directories, files, ...environmentCache });
  // Poetry 1 would otherwise use the Python that it was installed with.
  for (const cwd of projects) {
    const { code, stderr } = await context.exec("poetry", ["env", "use", path], { cwd, capture: true });
    if (code !== 0) context.warning(`Poetry cannot use Python ${version} in ${cwd}: ${stderr.trim().slice(-1000)}`);
  }
}

export const pythonCaches = { pip, pipenv, poetry };
