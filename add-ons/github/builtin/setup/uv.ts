/** `astral-sh/setup-uv`. The executables come from uv's wheel on PyPI. */
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { unzipSync } from "fflate";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies } from "../cache/dependencies.ts";
import {
  booleanInput,
  choiceInput,
  exportDefaults,
  isAtLeast,
  isInputTrue,
  listInput,
  resolvePath,
} from "../inputs.ts";
import { run } from "../programs.ts";
import { addPrograms, checkExecutable, cpuName, findInstalled, isMusl, siblings } from "../tools/machine.ts";
import { listWheels } from "../tools/pypi.ts";
import { type Release, readProjectFile, requestedVersion, selectTool } from "../tools/select.ts";
import { installOnce } from "../tools/tool-cache.ts";
import { versionInFile } from "../tools/version-files.ts";
import { newestFirst } from "../tools/versions.ts";
import { findPythons, versionedName } from "./python-installations.ts";
import { isRequestedPython } from "./python-request.ts";

const dependencyFiles = [
  "**/*requirements*.txt",
  "**/*requirements*.in",
  "**/*constraints*.txt",
  "**/*constraints*.in",
  "**/pyproject.toml",
  "**/uv.lock",
  "**/*.py.lock",
];

export const setupUv: BuiltInAction = {
  async main(context) {
    const directory = resolvePath(context, context.input("working-directory"));
    const defaultFiles = ["uv.toml", "pyproject.toml"];
    const written = requestedVersion(context, "uv", { input: "version", defaultFiles, directory });
    const requested = written || "latest";
    const strategy = choiceInput(context, "resolution-strategy", ["highest", "lowest"]);
    const isLatest = requested.startsWith("latest");
    const uv = await selectTool(context, {
      name: "uv",
      requested,
      isDefault: written === "",
      range: isLatest ? "*" : requested,
      installed: await findInstalled(context, "uv", ["TOOLS/uv/*/*/uv"]),
      releases: () => releases(context, requested),
      resolve: isLatest ? "highest" : strategy === "lowest" ? strategy : undefined,
    });
    configureToolDirectories(context, directory);
    const bin = addPrograms(context, { uv: uv.path, ...siblings(uv.path, ["uvx"]) });
    context.setOutput("uv-version", uv.version);
    context.setOutput("uv-path", join(bin, "uv"));
    context.setOutput("uvx-path", join(bin, "uvx"));
    await selectPython(context, directory);
    await restoreUvCache(context, directory);
    // Version 5 of the action created an environment whenever a Python version was set.
    const activates =
      context.input("python-version") !== "" &&
      context.input("activate-environment") === "" &&
      isAtLeast(context, 5) &&
      !isAtLeast(context, 6, "no virtual environment is activated");
    if (booleanInput(context, "activate-environment", activates)) await activateEnvironment(context, directory);
  },
  postIf: savePending.postIf,
  async post(context) {
    if (context.state["cache-key"] && (context.state.prune || isInputTrue(context, "prune-cache")))
      await run(context, "uv", ["cache", "prune", "--ci"]);

    await savePending.post(context);
  },
};

async function releases(context: BuiltInContext, requested: string): Promise<Release[]> {
  const linux = `${isMusl() ? "musllinux" : "manylinux"}[\\w]*_${cpuName()}`;
  const platform = new RegExp(
    `${process.platform === "darwin" ? `macosx\\w*_${cpuName().replace("aarch64", "arm64")}` : linux}\\.`,
  );
  // As in pip, a yanked release is installed only if it is requested exactly.
  const wheels = (await listWheels(context, "uv")).filter(
    ({ fileName, isYanked, version }) =>
      platform.test(fileName) && (!isYanked || requested.replace(/^==/, "") === version),
  );
  return wheels.map(({ version, download }) => ({
    version,
    async install() {
      const directory = await installOnce(context, "uv", version, async (staging) => {
        const files = unzipSync(await download(), { filter: ({ name }) => /\.data\/scripts\/uvx?$/.test(name) });
        for (const [name, content] of Object.entries(files))
          writeFileSync(join(staging, basename(name)), content, { mode: 0o755 });
        await checkExecutable(context, join(staging, "uv"));
      });
      return { version, path: join(directory, "uv") };
    },
  }));
}

function configureToolDirectories(context: BuiltInContext, directory: string): void {
  for (const [input, variable] of Object.entries({ "tool-dir": "UV_TOOL_DIR", "tool-bin-dir": "UV_TOOL_BIN_DIR" })) {
    if (context.input(input) !== "")
      context.exportVariable(variable, resolvePath(context, context.input(input), directory));
  }

  exportDefaults(context, {
    UV_PYTHON_INSTALL_DIR: resolvePath(context, `${context.env().XDG_DATA_HOME || "~/.local/share"}/uv/python`),
  });
  const { UV_TOOL_BIN_DIR, XDG_BIN_HOME } = context.env();
  context.addPath(UV_TOOL_BIN_DIR || XDG_BIN_HOME || join(context.directories.home, ".local/bin"));
}

/**
 * uv downloads the requested Python from GitHub unless it finds one on `PATH`, so an installed interpreter is put
 * there.
 */
async function selectPython(context: BuiltInContext, directory: string): Promise<void> {
  const requested = context.input("python-version") || pythonOfVersionFile(context, directory);
  if (requested === "") return;

  context.exportVariable("UV_PYTHON", requested);
  context.setOutput("python-version", requested);
  const python = newestFirst(await findPythons(context)).find((candidate) => isRequestedPython(candidate, requested));
  if (python !== undefined) addPrograms(context, { [versionedName(python)]: python.path });
}

function pythonOfVersionFile(context: BuiltInContext, directory: string): string {
  const file = resolvePath(context, context.input("version-file"), directory);
  if (basename(file) !== ".tool-versions" || context.env().UV_PYTHON) return "";

  const version = readProjectFile(file, (text) => versionInFile("python", basename(file), text));
  return version && isAtLeast(context, 10, ".tool-versions also selects Python") ? version : "";
}

function isCacheEnabled(context: BuiltInContext): boolean {
  const setting = context.input("enable-cache").toLowerCase() || (isAtLeast(context, 5) ? "auto" : "false");
  const { GITHUB_EVENT_NAME = "", GITHUB_REF = "" } = context.env();
  // These runs often publish packages or hold secrets, so they must not use files from other runs by default.
  const isSensitive =
    GITHUB_REF.startsWith("refs/tags/") || /^(release|workflow_run|pull_request_target)$/.test(GITHUB_EVENT_NAME);
  return setting === "true" || (setting === "auto" && !isSensitive);
}

async function restoreUvCache(context: BuiltInContext, directory: string): Promise<void> {
  const isEnabled = isCacheEnabled(context);
  const local = context.input("cache-local-path");
  if (!isEnabled && local === "") return;

  const path = resolvePath(
    context,
    local || context.env().UV_CACHE_DIR || join(context.directories.temp, "setup-uv-cache"),
    directory,
  );
  context.exportVariable("UV_CACHE_DIR", path);
  if (!isEnabled) return;

  const patterns =
    "cache-dependency-glob" in context.inputs ? listInput(context, "cache-dependency-glob") : dependencyFiles;
  const { key } = await cacheDependencies(context, {
    name: ["uv", context.input("python-version"), context.input("cache-suffix")].filter(Boolean).join("-"),
    directories: [path],
    files: patterns.map((pattern) =>
      pattern.replace(/^(!?)(.*)/, (_, not, rest) => not + resolvePath(context, rest, directory)),
    ),
    restore: isInputTrue(context, "restore-cache", true),
    save: isInputTrue(context, "save-cache", true),
  });
  context.setOutput("cache-key", key);
  // In a kruntimes workflow, the post step gets no inputs.
  if (isInputTrue(context, "prune-cache")) context.saveState("prune", "true");
}

async function activateEnvironment(context: BuiltInContext, directory: string): Promise<void> {
  const venv = resolvePath(context, context.input("venv-path") || ".venv", directory);
  const flags = booleanInput(context, "no-project") ? ["--no-project"] : [];
  await run(context, "uv", ["venv", ...flags, venv], { cwd: directory, env: { UV_VENV_CLEAR: "1" } });
  context.addPath(join(venv, "bin"));
  context.exportVariable("VIRTUAL_ENV", venv);
  context.setOutput("venv", venv);
}
