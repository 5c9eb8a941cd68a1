"""Runs pip or a project's tool for a virtual environment, which it creates if necessary. The argument is JSON."""

from __future__ import annotations

import sys

sys.path[:] = [entry for entry in sys.path if entry]  # the project's files must not replace standard modules

import json
import os
import re
import shutil
import ssl
import subprocess
import venv
from pathlib import Path


def create_environment(environment: Path) -> None:
    venv.create(environment, symlinks=True, prompt="kruntimes")

    # pip reads this file only from the environment that it runs in.
    settings = Path(sys.prefix, "pip.conf")
    if settings.exists():
        (environment / "pip.conf").symlink_to(settings)


def isolate_pip(package: str) -> str:
    """pip adds its parent directory to sys.path, and would find the image's packages there."""
    if not os.path.isdir(package):
        return package

    link = Path(os.environ["TMPDIR"], "isolated/pip")
    if not link.exists():
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(package)
    return str(link)


def write_requirements(directory: Path, output: dict[str, str], printed: str) -> None:
    lines: list[str] = re.findall(output["pattern"], printed, re.MULTILINE)
    if "hashes" in output:
        hashes = json.loads((directory / output["hashes"]).read_text("utf-8"))
        lines = [" --hash=".join([line, *hashes.get(re.split("[= ]", line)[0], [])]) for line in lines]

    files = {output["file"]: lines}
    if "unhashed" in output:
        files[output["file"]] = [line for line in lines if "--hash=" in line]
        files[output["unhashed"]] = [line for line in lines if "--hash=" not in line]
    for name, requirements in files.items():
        (directory / name).write_text("".join(f"{line}\n" for line in requirements), "utf-8")


def main() -> None:
    request = json.loads(sys.argv[1])
    if "input" in request and Path(request["directory"], request["input"]).stat().st_size == 0:
        return

    environment = Path(request["environment"])
    python = str(environment / "bin/python")
    if not environment.exists():
        create_environment(environment)
    for origin, destination in request["copies"]:
        shutil.copytree(origin, destination, symlinks=True, dirs_exist_ok=True)

    for name in [*request["unset"], "UV_SYSTEM_PYTHON"]:
        os.environ.pop(name, None)
    # Other tools bring their own list of certificate authorities, which lacks those of a company.
    certificates = os.environ.get("PIP_CERT") or ssl.get_default_verify_paths().cafile
    for name in ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE") if certificates and request["tool"] else ():
        os.environ.setdefault(name, certificates or "")
    os.environ.update(VIRTUAL_ENV=str(environment), UV_PROJECT_ENVIRONMENT=str(environment))
    os.environ.update(UV_PYTHON=python, PDM_PYTHON=python, PATH=f"{environment}/bin:{os.environ['PATH']}")
    os.environ["KRUNTIMES_PIP"] = isolate_pip(request["pip"]) if request["pip"] else ""

    if not request["tool"] and not request["pip"]:
        sys.exit("No module named pip")
    tool = request["tool"] or [python, os.environ["KRUNTIMES_PIP"]]
    output = request["output"]
    result = subprocess.run(
        [*tool, *request["args"]],
        cwd=request["directory"],
        stdout=subprocess.PIPE if output else None,
        stderr=subprocess.STDOUT if output else None,
        text=True,
    )
    if result.returncode:
        print(result.stdout or "", end="", file=sys.stderr)
        sys.exit(result.returncode if result.returncode > 0 else 128 - result.returncode)

    if output:
        write_requirements(Path(request["directory"]), output, result.stdout)


main()
