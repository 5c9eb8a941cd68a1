/**
 * Plans the installation of Python packages. pip does not read the indexes of other tools, and would install a public
 * package in place of a private package with the same name. It is therefore used only where that cannot happen.
 */
import { parse as parseToml } from "smol-toml";
import { at, type DependencyFiles, InstallFailedError, type InstallPlan, listOf, packagesIn, parse } from "./files.ts";
import { type Manager, managerOf, packageName } from "./python-managers.ts";
import { pipUsesOnly, runManager, runPip } from "./python-programs.ts";

const withoutTool = "the Runtime's image does not have pip; use an image that has it, such as python:3-slim";

export function planPython(files: DependencyFiles, directory: string): InstallPlan | undefined {
  const requirements = files["requirements.txt"];
  if (requirements !== undefined) return planRequirements(requirements, files, directory);
  const project = parse("pyproject.toml", files["pyproject.toml"] ?? "", parseToml);
  const dependencies = projectDependencies(project);
  const manager = managerOf(files);
  const managed = () => managerPlan(manager, "pyproject.toml", dependencies, directory);
  const isDynamic = listOf(at(project, "project", "dynamic")).includes("dependencies");
  if (manager.isRequired || isDynamic) return managed();
  if (dependencies.length === 0) return undefined;
  const { lock } = manager;
  const constraints = lock === undefined ? [] : lockedVersions(lock, files[lock] ?? "");
  return {
    ...pipPlan(
      lock === undefined ? "pyproject.toml" : `pyproject.toml and ${lock}`,
      ["-r", `${directory}/requirements.txt`, "-c", `${directory}/constraints.txt`],
      directory,
    ),
    write: { "requirements.txt": dependencies.join("\n"), "constraints.txt": constraints.join("\n") },
    precondition: { command: pipUsesOnly(manager.indexes), fallbackPlan: managed },
  };
}

/** `uv export` omits the indexes, and other tools export them as extra indexes, which pip does not prefer to PyPI. */
function planRequirements(text: string, files: DependencyFiles, directory: string): InstallPlan | undefined {
  if (!/^[ \t]*[^\s#]/m.test(text)) return undefined;
  const lines = text.split("\n").map((line) => line.replace(/(^|\s)#.*/, "").trim());
  const option = (name: RegExp) => lines.flatMap((line) => name.exec(line)?.[1] ?? []);
  const pip = (args: readonly string[]) => pipPlan("requirements.txt", [...args, "-r", "requirements.txt"], directory);
  if (lines.includes("--no-index")) return pip([]);
  // Beside requirements.txt, pyproject.toml matters only if it configures one of the tools.
  const isRelevant = /\b(uv|poetry|pdm)\b/.test(files["pyproject.toml"] ?? "");
  const manager = managerOf(isRelevant ? files : { ...files, "pyproject.toml": "" });
  function fallbackPlan(): InstallPlan {
    const { indexes, lock, name, hasPins } = manager;
    const requirements = lines.filter((line) => /^[\w.-]+($|[\s[=<>~!;@])/.test(line) && isRequirement(line));
    // With hashes, pip accepts only the exported files, whichever index has them.
    if (lines.some((line) => line.includes("--hash=")) && indexes.length > 0)
      return pip(indexes.map((url) => `--extra-index-url=${url}`));
    if (lock !== undefined || (name === "uv" && !hasPins))
      return managerPlan(manager, "requirements.txt", requirements, directory);
    throw new InstallFailedError(
      `the project sets a package index for ${name}, which pip would ignore for requirements.txt; include the lock file, export requirements.txt with hashes, or delete requirements.txt`,
    );
  }
  const projectIndexes = {
    index: option(/^(?:-i|--index-url)[ =]*(\S+)/).at(-1),
    extra: option(/^--extra-index-url[ =]+(\S+)/),
  };
  return { ...pip([]), precondition: { command: pipUsesOnly(manager.indexes, projectIndexes), fallbackPlan } };
}

function pipPlan(from: string, args: readonly string[], directory: string): InstallPlan {
  // Unlike a virtual environment, --target works in every image that has pip, including an image that already uses one.
  const install = ["install", "--target", packagesIn("python", directory), "--no-input", "--no-cache-dir"];
  return {
    from,
    name: "pip",
    tool: runPip,
    // pip would print an error about packages of the image that the project does not use.
    args: [...install, "--disable-pip-version-check", "--progress-bar=off", "--no-warn-conflicts", ...args],
    write: {},
    withoutTool,
  };
}

/** @param requirements the requirements in `file`, which an outdated lock file would silently omit */
function managerPlan(manager: Manager, file: string, requirements: readonly string[], directory: string): InstallPlan {
  const { name, lock, packages } = manager;
  if (name === "pdm" && lock === undefined) {
    throw new InstallFailedError(
      "without pdm.lock, PDM may prefer a public package to a private package of the same name; include pdm.lock",
    );
  }
  const isLocked = (line: string) => {
    const version = /^[^=]*== *([\w.+!-]*\w)(?:\s|$)/.exec(line)?.[1];
    const short = (text: unknown) =>
      String(text)
        .replace(/^==|\+.*/g, "")
        .replace(/(\.0){1,4}$/, "");
    return packages.get(packageName(line))?.some((locked) => !version || !locked || short(locked) === short(version));
  };
  // A lock file need not contain the packages for other platforms.
  const missing = lock && requirements.find((line) => !line.includes(";") && !isLocked(line));
  if (missing) {
    throw new InstallFailedError(
      `${lock} does not match ${file} for ${packageName(missing).slice(0, 100)}; update the file that is outdated`,
    );
  }
  const from = lock ?? (name === "pipenv" ? "Pipfile" : file);
  return {
    from,
    name,
    tool: runManager,
    args: [
      directory,
      JSON.stringify(manager.indexes),
      manager.mirrorVariable ?? "",
      manager.requirement,
      name,
      ...manager.args(file),
    ],
    write: {},
    withoutTool,
    needsCopy: true,
  };
}

/** The project itself is not built, because a folder with a handler is rarely a valid package. */
function projectDependencies(project: unknown): string[] {
  const dependencies = at(project, "project", "dependencies");
  if (dependencies === undefined) return [];
  if (Array.isArray(dependencies) && dependencies.every(isRequirement)) return dependencies;
  throw new InstallFailedError('project.dependencies in pyproject.toml must be a list such as ["requests>=2"]');
}

/** Whether a value is one line of a requirements file, and not an option of pip. */
const isRequirement = (value: unknown): value is string =>
  typeof value === "string" && /^ *[A-Za-z0-9][^\p{Cc}\p{Zl}\p{Zp}]*$/u.test(value);

/** Converts a lock file to constraints, which make pip choose the locked version of each package that it installs. */
function lockedVersions(file: string, text: string): string[] {
  const document = parse(file, text, parseToml);
  const packages = listOf(at(document, "packages") ?? at(document, "package"));
  return packages.flatMap((entry) => {
    const name = at(entry, "name");
    const version = at(entry, "version");
    if (typeof name !== "string" || typeof version !== "string") return [];
    // A package has several entries if its version depends on the platform. Poetry may have a marker for each
    // dependency group.
    const marker = at(entry, "marker") ?? at(entry, "markers", "main") ?? at(entry, "markers");
    const markers = [marker, ...listOf(at(entry, "resolution-markers"))].filter((one) => typeof one === "string");
    const line = `${name}==${version}${markers.length === 0 ? "" : ` ; (${markers.join(") or (")})`}`;
    if (isRequirement(line)) return [line];
    throw new InstallFailedError(
      `${file} has an invalid entry for ${JSON.stringify(name.slice(0, 100))}; create it again`,
    );
  });
}
