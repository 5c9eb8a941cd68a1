"""Installs directories of a project with pip, and the other directories that they require, but no other packages.

It runs in the virtual environment. The argument is JSON. The file `report` receives what each package requires.
"""

from __future__ import annotations

import sys

sys.path[:] = [entry for entry in sys.path if entry]

import json
import os
import subprocess
import sysconfig
from importlib import import_module, invalidate_caches, metadata
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlparse

PIP = os.environ["KRUNTIMES_PIP"]
sys.path.append(os.path.dirname(PIP))
Requirement = import_module("pip._vendor.packaging.requirements").Requirement


def path_of(url: str | None, base: Path) -> Path | None:
    parts = urlparse(url or "")
    if not url or parts.scheme not in ("file", ""):
        return None
    return (base / unquote(parts.path)).resolve()


def installed_directories() -> dict[Path | None, metadata.Distribution]:
    invalidate_caches()
    found = metadata.distributions(path=[sysconfig.get_path("purelib")])
    return {path_of(json.loads(one.read_text("direct_url.json") or "{}").get("url"), Path()): one for one in found}


def parse(line: str) -> Any:
    """Some build backends write a relative path, which is not a valid URL."""
    return Requirement(line.replace(" @ .", " @ file:.", 1))


def without_url(requirement: Any) -> str:
    extras = f"[{','.join(sorted(requirement.extras))}]" if requirement.extras else ""
    return f"{requirement.name}{extras}" + (f" ; {requirement.marker}" if requirement.marker else "")


class Installer:
    def __init__(self, source: Path, options: list[str]) -> None:
        self.source = source
        self.options = options
        self.extras: dict[Path, set[str]] = {}
        self.report: dict[Path, dict[str, Any]] = {}

    def install(self, projects: list[dict[str, Any]]) -> None:
        args = []
        for project in projects:
            if project["path"] not in self.extras:
                args += ["--editable"] * project["isEditable"] + [str(project["path"])]
            self.extras.setdefault(project["path"], set()).update(project["extras"])

        if args and subprocess.call([sys.executable, PIP, "install", "--no-deps", *self.options, *args]):
            sys.exit(1)

    def inspect(self) -> list[dict[str, Any]]:
        """Updates the report, and returns the local requirements that are not satisfied yet."""
        installed = installed_directories()
        missing = []
        for path, extras in self.extras.items():
            distribution = installed[path]
            lines = []
            for line in distribution.requires or []:
                requirement = parse(line)
                local = self.local_path(requirement, path)
                lines.append(line if local is None else without_url(requirement))

                marker = requirement.marker
                applies = marker is None or any(marker.evaluate({"extra": extra}) for extra in ["", *extras])
                if local and applies and not (local in self.extras and requirement.extras <= self.extras[local]):
                    missing.append({"path": local, "isEditable": False, "extras": requirement.extras})

            self.report[path] = {
                "name": distribution.metadata["Name"],
                "version": distribution.version,
                "requires": lines,
                "provides": distribution.metadata.get_all("Provides-Extra") or [],
                "extras": sorted(extras),
            }
        return missing

    def local_path(self, requirement: Any, base: Path) -> Path | None:
        path = path_of(requirement.url, base)
        if path is None or path == self.source or self.source in path.parents:
            return path
        if not path.exists() and requirement.marker is None:
            sys.exit(f"{os.path.relpath(path, self.source)} is outside the source.")
        return None


def main() -> None:
    request = json.loads(sys.argv[1])
    source = Path(request["source"]).resolve()
    installer = Installer(source, request["options"])

    projects = [{**project, "path": (source / project["path"]).resolve()} for project in request["projects"]]
    while projects:
        installer.install(projects)
        projects = installer.inspect() if request["report"] else []

    if request["report"]:
        Path(request["report"]).write_text(json.dumps(list(installer.report.values())))


main()
