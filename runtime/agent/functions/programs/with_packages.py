"""Runs a worker with the packages in the directory that is the first argument.

They come after the standard library and before the image's packages. Unlike PYTHONPATH alone, this also processes their
.pth files.
"""

import sys

sys.path[:] = [entry for entry in sys.path if entry]

import os
import runpy
import site

packages, sys.argv = sys.argv[1], sys.argv[2:]
installed = [at for at, entry in enumerate(sys.path) if entry.endswith(("site-packages", "dist-packages"))]
sys.path.insert(min(installed, default=len(sys.path)), packages)
site.addsitedir(packages)
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [packages, os.environ.get("PYTHONPATH")]))

runpy.run_path(sys.argv[0], run_name="__main__")
