/** The parts of a shared installation that need the image's Python, which the agent's container does not have. */
import type { OwnPackage } from "./summary.ts";

/** Variables that make the installer read a file of the project if their value has a {@link relativePath}. */
export const pathVariable = /^(PIP|UV)_\w*(FIND_LINKS|CONSTRAINT|REQUIREMENT|OVERRIDE|CONFIG_FILE)$/;
export const relativePath = /(^|\s)(?!\/|\w+:\/\/)\S/;
export const relativePathMarker = "A variable has a relative path.";

const identify = `
import os, re, sys
if sys.version_info < (3, 8):
    sys.exit("This image has Python %d.%d." % sys.version_info[:2])
print(sys.executable, sys.version)
for name, value in os.environ.items():
    if re.search(r"${pathVariable.source}", name) and re.search(r"${relativePath.source}", value):
        print("${relativePathMarker}")
`;

/** Prints what distinguishes one interpreter from another, and whether the container's variables name project files. */
export const identifyInterpreter: readonly string[] = ["python3", "-I", "-c", identify];

const changeDirectory = `
import os, sys
os.chdir(sys.argv[1])
os.execv(sys.executable, [sys.executable, *sys.argv[2:]])
`;

/**
 * Returns a command that selects the interpreter before it enters a directory. A shim of pyenv or asdf would otherwise
 * obey the project's .python-version, and pip would install packages for another interpreter than the jobs use.
 */
export function pythonIn(directory: string, args: readonly string[]): string[] {
  return ["python3", "-I", "-c", changeDirectory, directory, ...args];
}

/** In the files of the template, these strings stand for paths that differ for each user of the installation. */
export const placeholders = { environment: "@KRUNTIMES_ENVIRONMENT@", project: "@KRUNTIMES_PROJECT@" } as const;

const finish = String.raw`
import sys
sys.path[:] = [entry for entry in sys.path if entry]
import compileall, json, os, re, shlex, shutil, site, sysconfig, venv, warnings
from importlib import metadata
from pathlib import Path

directory = Path(sys.argv[1])
own_package = json.loads(sys.argv[2])
packages = directory / "packages"
commands = directory / "bin"
template = directory / "template"
packages.mkdir(exist_ok=True)
commands.mkdir()
venv.create(template, symlinks=True, prompt="kruntimes")
private = next(template.glob("lib/*/site-packages"))


def spellings(path):
    return sorted({str(path), str(path.resolve())}, key=len, reverse=True)


def portable(text, path, placeholder):
    for spelling in spellings(path):
        text = text.replace(spelling, placeholder)
    return text


def move_editable_hooks():
    """An editable project must be imported from each user's own copy of the files."""
    for hook in [*packages.glob("*.pth"), *packages.glob("_*.py")]:
        text = hook.read_text("utf-8", "replace")
        moved = portable(text, directory / "project", "${placeholders.project}")
        if moved != text:
            (private / hook.name).write_text(moved, "utf-8")
            hook.unlink()


def remove_git_settings():
    """The URL of a cloned requirement can contain a token, which is only for the installer."""
    for path in [*directory.glob("src/*/.git"), *directory.glob("venv/src/*/.git")]:
        shutil.rmtree(path)


def write_own_metadata():
    """Many packages look up their own version when they are imported."""
    if "name" in own_package:
        name = re.sub(r"[-_.]+", "_", own_package["name"]).lower()
        info = packages / f"{name}-{own_package['version']}.dist-info"
        info.mkdir(exist_ok=True)
        (info / "METADATA").write_text("Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n".format(**own_package))


def write_search_path():
    """pip hides the plain lines from isolated builds. The import runs the .pth files of those directories."""
    own = [] if not own_package else ["${placeholders.project}/src", "${placeholders.project}"]
    shared = [str(packages), *site.getsitepackages()]
    lines = [*own, *shared, f"import site; list(map(site.addsitedir, {shared!a}))"]
    # Jupyter looks for its templates and kernels only in the active environment.
    for data in directory.glob("*/share/jupyter"):
        lines.append(f"import os; os.environ.setdefault('JUPYTER_PATH', {str(data)!a})")
    # Python reads these files in alphabetical order, and private packages must come first.
    (private / "zz-kruntimes.pth").write_text("\n".join(lines) + "\n", "utf-8")


def add_command(name, *args):
    command = commands / name
    if not command.exists():
        command.write_text('#!/bin/sh\nexec "$' + '{KRUNTIME_PYTHON:-python3}" ' + shlex.join(args) + ' "$@"\n')
        command.chmod(0o755)


def interpreter_of(script):
    try:
        with script.open("rb") as file:
            head = file.read(1024).decode("utf-8", "replace")
    except OSError:
        return None
    # Installers use the second form if the path is long or has spaces.
    match = re.match(r"""#!(?:/bin/sh\n'''exec' ["']?)?(/.*?/(?:python|pypy)[\d.]*)["'\s]""", head)
    return match and Path(match[1])


def write_commands():
    """A console script names the interpreter that installed it, which does not see the user's environment."""
    for name in ("pip", "pip3", "pip%d.%d" % sys.version_info[:2]):
        add_command(name, "-m", "pip")
    for name, target in own_package.get("commands", {}).items():
        module, function = target.split(":")
        add_command(name, "-c", f"import sys, {module} as m; sys.argv[0] = {name!r}; sys.exit(m.{function}())")
    for script in packages.glob("bin/*"):
        if interpreter_of(script):
            add_command(script.name, str(script))
        elif script.is_file() and not (commands / script.name).exists():
            (commands / script.name).symlink_to(script)
    for script in Path(sysconfig.get_path("scripts")).glob("*"):
        interpreter = interpreter_of(script)
        if interpreter and interpreter.parent == Path(sys.executable).parent:
            add_command(script.name, str(script))


def write_template():
    result = {"files": {}, "links": {}}
    for path in [*template.glob("*"), *template.glob("bin/*"), *private.glob("*")]:
        name = str(path.relative_to(template))
        if path.is_symlink():
            result["links"][name] = os.readlink(path)
        elif path.is_file() and path.suffix not in (".csh", ".fish", ".ps1"):
            result["files"][name] = portable(path.read_text("utf-8"), template, "${placeholders.environment}")
    found = metadata.distributions(path=[str(packages)])
    result["versions"] = sorted({f"{one.metadata['Name']}=={one.version}" for one in found}, key=str.lower)
    (directory / "template.json").write_text(json.dumps(result))
    shutil.rmtree(template)


move_editable_hooks()
remove_git_settings()
write_own_metadata()
write_search_path()
write_commands()
write_template()
# Programs cannot write bytecode here. Some packages contain files that do not compile.
warnings.simplefilter("ignore")
# Test suites are more than half of pandas and NumPy, and can still be imported without bytecode.
test_suites = re.compile(re.escape(str(packages)) + "/.+/tests/")
compileall.compile_dir(str(packages), rx=test_suites, quiet=2)
`;

/**
 * Returns the command that completes an installation. It writes the wrappers in `bin`, and `template.json`, from which
 * the agent creates virtual environments without starting a process.
 *
 * @param ownPackage set if the project itself is a package
 */
export const finishInstallation = (directory: string, ownPackage: OwnPackage | undefined): string[] => [
  "python3",
  "-c",
  finish,
  directory,
  JSON.stringify(ownPackage ?? {}),
];
