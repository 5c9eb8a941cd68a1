"""Adds up the orders of one region for each hour."""

import os
import sys
from pathlib import Path

import pandas as pd

region = sys.argv[1]
orders = pd.read_csv("orders.csv")
revenue = orders[orders.region == region].groupby("hour").amount.sum().rename(region)
revenue.to_csv(Path(os.environ["KRUNTIME_ARTIFACTS_DIR"], f"{region}.csv"))
print(f"Revenue in the {region}: {revenue.sum():,.0f}")
