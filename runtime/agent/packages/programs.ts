/** The parts of a shared installation that need the image's Python, which the agent's container does not have. */

/** Prints what distinguishes one interpreter from another. */
export const identifyInterpreter: readonly string[] = [
  "python3",
  "-I",
  "-c",
  "import sys; print(sys.executable, sys.version)",
];

/** In the files of the template, these strings stand for paths that differ for each user of the installation. */
export const placeholders = { environment: "@KRUNTIMES_ENVIRONMENT@", project: "@KRUNTIMES_PROJECT@" } as const;

const finish = String.raw`
import sys
sys.path[:] = [entry for entry in sys.path if entry]
import compileall, json, os, re, shlex, shutil, site, sysconfig, venv, warnings
from importlib import metadata
from pathlib import Path

directory = Path(sys.argv[1])
own_commands = json.loads(sys.argv[2])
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


def write_search_path():
    """pip hides the plain lines from isolated builds. The import runs the .pth files of those directories."""
    own = [] if own_commands is None else ["${placeholders.project}/src", "${placeholders.project}"]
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
    for name, target in (own_commands or {}).items():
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
write_search_path()
write_commands()
write_template()
# Only pip compiles by default, and programs cannot write here. Some packages contain files that do not compile.
warnings.simplefilter("ignore")
compileall.compile_dir(str(packages), quiet=2)
`;

/**
 * Returns the command that completes an installation. It writes the wrappers in `bin`, and `template.json`, from which
 * the agent creates virtual environments without starting a process.
 *
 * @param ownCommands set if the project itself is a package
 */
export const finishInstallation = (directory: string, ownCommands: Record<string, string> | undefined): string[] => [
  "python3",
  "-c",
  finish,
  directory,
  JSON.stringify(ownCommands ?? null),
];
