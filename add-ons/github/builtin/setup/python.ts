/** `actions/setup-python`. */
import { join } from "node:path";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { savePending } from "../cache/cache.ts";
import { namesIn } from "../files.ts";
import { booleanInput, choiceInput } from "../inputs.ts";
import { run } from "../programs.ts";
import { requestedVersion, selectTool } from "../tools/select.ts";
import { pythonCaches } from "./python-caches.ts";
import { createJobPython, type JobPython } from "./python-copy.ts";
import { findPythons, pythonReleases } from "./python-installations.ts";
import { describePython, isRequestedPython } from "./python-request.ts";

export const setupPython: BuiltInAction = {
  async main(context) {
    const manager = choiceInput(context, "cache", ["", "pip", "pipenv", "poetry"]);
    const options = {
      freeThreaded: booleanInput(context, "freethreaded"),
      allowPrereleases: booleanInput(context, "allow-prereleases"),
    };
    const installed = await findPythons(context);
    const versions = requestedVersion(context, "python", { defaultFiles: [".python-version"] }).split(/\s*\n\s*/);
    let selected = { version: "", path: "" };
    // With several versions, the last one becomes the default.
    for (const written of versions) {
      const requested = options.freeThreaded && written === "" ? "3" : written;
      const base = await selectTool(context, {
        name: options.freeThreaded ? "free-threaded Python" : "Python",
        requested,
        installed,
        accepts: (python) => isRequestedPython(python, requested, options),
        describe: describePython,
        releases: () => pythonReleases(context, requested, options),
        resolve: booleanInput(context, "check-latest") && requested !== "" ? "highest" : undefined,
        advice: "Install it with uv or pyenv, or use a Runtime whose image has it.",
      });
      const python = await createJobPython(context, base);
      await installRequestedPip(context, python);
      if (booleanInput(context, "update-environment", true)) activate(context, python);

      const version = base.implementation === "PyPy" ? `pypy${base.version}-${base.release}` : base.version;
      selected = { version: version + (base.isFreeThreaded ? "t" : ""), path: python.path };
    }

    context.setOutput("python-version", selected.version);
    context.setOutput("python-path", selected.path);
    if (manager !== "") await pythonCaches[manager](context, selected);
  },
  ...savePending,
  hasTrustedOutputs: true,
};

async function installRequestedPip(context: BuiltInContext, { path }: JobPython): Promise<void> {
  const version = context.input("pip-version");
  if (version === "") return;
  if (!/^\d+(\.\d+){0,2}$/.test(version)) {
    throw new StepError(`the input "pip-version" cannot be "${version}". Use a version such as 25 or 25.0.1.`);
  }

  await run(context, path, ["-m", "pip", "install", "--disable-pip-version-check", `pip==${version}`]);
}

function activate(context: BuiltInContext, { prefix, scripts }: JobPython): void {
  // `pip install --user` puts programs into the first directory, which is on PATH on GitHub's runners.
  const directories = [join(context.directories.home, ".local/bin"), scripts, join(prefix, "bin")];
  for (const directory of new Set(directories)) context.addPath(directory);
  for (const name of ["pythonLocation", "Python_ROOT_DIR", "Python2_ROOT_DIR", "Python3_ROOT_DIR"]) {
    context.exportVariable(name, prefix);
  }

  // Without these variables, a program that embeds Python would build and run with the machine's version.
  for (const [name, path] of Object.entries({ PKG_CONFIG_PATH: "lib/pkgconfig", LD_LIBRARY_PATH: "libpython" })) {
    if (namesIn(join(prefix, path)).length > 0)
      context.exportVariable(name, [join(prefix, path), context.env()[name]].filter(Boolean).join(":"));
  }
}
