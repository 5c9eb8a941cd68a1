"""Describes the interpreter that runs this program. That interpreter can be Python 2.7, which Ruff does not check."""

import json
import os
import platform
import sys
import sysconfig

release = sys.implementation.version if hasattr(sys, "implementation") else sys.version_info
description = {
    "path": os.path.realpath(sys.executable),
    "implementation": platform.python_implementation(),
    "version": platform.python_version(),
    "release": ".".join(map(str, release[:3])),
    "isFreeThreaded": bool(sysconfig.get_config_var("Py_GIL_DISABLED")),
    "prefix": getattr(sys, "base_prefix", sys.prefix),
    "stdlib": os.path.dirname(os.__file__),
    "scripts": sysconfig.get_path("scripts"),
    "wheels": sysconfig.get_config_var("WHEEL_PKG_DIR") or "",
}
print(json.dumps(description))
