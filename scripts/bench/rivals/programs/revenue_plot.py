"""plot.py of examples/revenue as a function. The benchmark appends its edits to the function."""

from typing import Any


def plot(tables: Any) -> None:
    import pandas as pd

    axes = pd.concat(tables, axis="columns").plot(title="Revenue by hour")
    axes.figure.savefig("revenue.png")
    print(f"Plotted {len(tables)} regions")
