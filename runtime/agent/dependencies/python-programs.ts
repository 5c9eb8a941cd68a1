/** The parts of a Python installation that depend on the image and its variables, which the agent cannot see. */

const prelude = `
import ast, json, os, re, shutil, subprocess, sys
env, pip = os.environ, [sys.executable, "-m", "pip"]
def plain(urls):
    return {re.sub(r"^[\\w-]+=|(?<=//)[^/]*@|/+$", "", os.path.expandvars(url)) for url in urls}
def pip_settings():
    lines = subprocess.run([*pip, "config", "list"], capture_output=True, text=True).stdout.splitlines()
    pairs = [line.split("=", 1) for line in lines]
    return {key.partition(".")[2]: ast.literal_eval(value)
            for section in ("global.", "install.", ":env:.") for key, value in pairs if key.startswith(section) and value != "''"}
`;

const compareIndexes = `${prelude}
given, pypi = json.loads(sys.argv[1]), "https://pypi.org/simple"
variables = ("UV_INDEX", "UV_DEFAULT_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL")
wanted = plain(given["indexes"] + [url for name in variables for url in env.get(name, "").split()]) - {pypi}
if wanted:
    settings = {"index-url": given["index"]} if "index" in given else pip_settings()
    used = plain([settings.get("index-url", pypi), *settings.get("extra-index-url", "").split(), *given.get("extra", [])])
    sys.exit(len(used) > 1 or used != wanted)
`;

/**
 * Returns a command that succeeds if the project needs no private index, or only the one index that pip uses anyway.
 *
 * @param projectIndexes the indexes that requirements.txt sets
 */
export const pipUsesOnly = (
  indexes: readonly string[],
  projectIndexes: { readonly index?: string | undefined; readonly extra?: readonly string[] } = {},
): string[] => ["python3", "-c", compareIndexes, JSON.stringify({ indexes, ...projectIndexes })];

const installWithManager = `import sys
sys.path[:] = [entry for entry in sys.path if entry]  # the project's files must not replace standard modules
${prelude}
import glob, venv
if sys.argv[1] == "--version":
    sys.exit(subprocess.call([*pip, "--version"], cwd="/"))
directory, indexes, mirror_variable, requirement, name, *args = sys.argv[1:]
project, target, scratch = (f"{directory}/{part}" for part in ("project", "venv", "scratch"))
os.chdir(directory)
def create(path):
    venv.create(path, symlinks=True)
    return glob.glob(f"{glob.escape(path)}/lib/*/site-packages")[0]

tool = [name]
if not shutil.which(name):
    print(f"The image does not have {name}, which this project needs. Installing it with pip.", flush=True)
    tools = create(scratch)
    if subprocess.call([*pip, "install", "--quiet", "--no-input", "--no-cache-dir", "--no-compile", "--no-warn-conflicts",
                        "--disable-pip-version-check", "--target", tools, requirement]):
        sys.exit(f"Could not install {name}. Add it to the Runtime's image.")
    tool = [f"{tools}/bin/uv"] if name == "uv" else [f"{scratch}/bin/python", "-I", "-m", name]

mirror = mirror_variable and pip_settings().get("index-url")
if mirror:
    env.setdefault(mirror_variable, mirror)
for variable in ("UV_DEFAULT_INDEX", "UV_INDEX_URL", "PDM_PYPI_URL"):  # a mirror of PyPI must not replace the project's index
    if not mirror_variable and not plain([env.get(variable, "")]) & plain(json.loads(indexes)):
        env.pop(variable, None)
for variable in ("PIP_INDEX_URL", "PIP_EXTRA_INDEX_URL"):  # Pipenv would prefer them to the project's sources
    env.pop(variable, None)
packages, python = create(target), f"{target}/bin/python"
env.update(VIRTUAL_ENV=target, UV_PROJECT_ENVIRONMENT=target, UV_PYTHON=python, PDM_PYTHON=python, UV_SYSTEM_PYTHON="false",
           UV_PYTHON_DOWNLOADS="never", PDM_CHECK_UPDATE="false", XDG_CACHE_HOME=f"{scratch}/cache")
code = subprocess.call([*tool, *args], cwd=project)
shutil.rmtree(scratch, ignore_errors=True)
if code:
    sys.exit(code)

# This is the layout of pip's --target. Without the environment's interpreter, child processes still find the image's packages.
os.symlink(packages, "packages")
os.makedirs("packages/bin", exist_ok=True)
for program in os.listdir(f"{target}/bin"):
    if not re.fullmatch(r"python[\\d.]*", program):
        os.symlink(f"{target}/bin/{program}", f"packages/bin/{program}")
`;

/**
 * Runs a project's tool in a new virtual environment. Its arguments are `DIRECTORY INDEXES MIRROR_VARIABLE REQUIREMENT
 * TOOL ARG...`.
 */
export const runManager: readonly string[] = ["python3", "-c", installWithManager];

const pipWithoutProject = `import sys
sys.path[:] = [entry for entry in sys.path if entry]
import runpy
runpy.run_module("pip", run_name="__main__", alter_sys=True)
`;

/** Like `python3 -m pip`, but a file of the project, such as `pip.py`, cannot replace a module. */
export const runPip: readonly string[] = ["python3", "-c", pipWithoutProject];
