"""Marks names as deprecated for type checkers and editors. A warning at run time would break programs that treat warnings as errors."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from typing_extensions import deprecated as deprecated
else:

    def deprecated(message):
        return lambda function: function
