"""Imports the module of a handler, in its worker and in the processes that multiprocessing spawns from it."""

import importlib.machinery
import importlib.util
import os
import sys

PRIVATE_PACKAGE = "kruntimes_source"
# A spawned process inherits the environment and sys.path, but no import hooks.
VARIABLE = "KRUNTIME_HANDLER_MODULE"


class FixedSpec:
    """An import hook that resolves one name, regardless of sys.path."""

    def __init__(self, spec):
        self.spec = spec

    def find_spec(self, name, path=None, target=None):
        return self.spec if name == self.spec.name else None


def find_installed(name, directory):
    """Finds a module that is not loaded yet, outside the source."""
    path = sys.path[:]
    sys.path[:] = [entry for entry in path if os.path.realpath(entry) != os.path.realpath(directory)]
    try:
        return None if name in sys.modules else importlib.util.find_spec(name)
    finally:
        sys.path[:] = path


def package_spec(name, directory):
    spec = importlib.machinery.ModuleSpec(name, None, is_package=True)
    spec.submodule_search_locations = [directory]
    return spec


def register(name, dotted_file, directory):
    """Makes a name importable if it is inside the private package, or stands for a file with dots in its name."""
    if name.startswith(f"{PRIVATE_PACKAGE}."):
        # `import redis` in redis.py must not import that file.
        installed = find_installed(name.split(".")[1], directory)
        if installed is not None:
            sys.meta_path.insert(0, FixedSpec(installed))
        sys.meta_path.insert(0, FixedSpec(package_spec(PRIVATE_PACKAGE, directory)))
    # The folders of a dotted file can have dots too.
    files = [f"{directory}/{dotted_file}.py"]
    while dotted_file:
        folder = f"{directory}/{dotted_file}"
        file = next(filter(os.path.isfile, [*files, f"{folder}/__init__.py"]), None)
        sys.meta_path.insert(
            0, FixedSpec(importlib.util.spec_from_file_location(name, file) if file else package_spec(name, folder))
        )
        name, dotted_file, files = name.rpartition(".")[0], os.path.dirname(dotted_file), []


def import_source(module, directory):
    """Imports a module of the source under its own name, or inside a private package if that name is taken."""
    as_path = module.replace(".", "/")
    is_dotted_file = not any(os.path.isfile(f"{directory}/{as_path}{end}") for end in (".py", "/__init__.py"))
    parts = module.replace(".", "_").split("/") if is_dotted_file else as_path.split("/")
    top = parts[0]
    own = (os.path.realpath(directory), os.path.dirname(os.path.realpath(__file__)))
    sys.path[:] = [directory, *(entry for entry in sys.path if os.path.realpath(entry) not in own)]
    # A package shadows an installed one, as usual in Python, because its modules import each other by that name.
    is_package = os.path.isfile(f"{directory}/{top}/__init__.py")
    is_taken = (
        top in sys.modules or top in sys.builtin_module_names or (not is_package and find_installed(top, directory))
    )
    name = ".".join([PRIVATE_PACKAGE, *parts] if is_taken else parts)
    location = (name, module if is_dotted_file else "", directory)
    os.environ[VARIABLE] = "\n".join(location)
    register(*location)
    return importlib.import_module(name)


if VARIABLE in os.environ:
    register(*os.environ[VARIABLE].split("\n", 2))
