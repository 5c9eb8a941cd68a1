"""Draws the revenue of all regions."""

import os
from pathlib import Path

import pandas as pd

tables = [pd.read_csv(path, index_col="hour") for path in sorted(Path("regions").glob("*.csv"))]
axes = pd.concat(tables, axis="columns").plot(title="Revenue by hour")
axes.figure.savefig(Path(os.environ["KRUNTIME_ARTIFACTS_DIR"], "revenue.png"))
print(f"Plotted {len(tables)} regions")
