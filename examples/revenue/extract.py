"""Writes the orders of one date to orders.csv. A real project would query a database here."""

import os
import sys
from datetime import date
from pathlib import Path

import numpy as np
import pandas as pd

ORDER_COUNT = 50_000

day = date.fromisoformat(sys.argv[1])
random = np.random.default_rng(day.toordinal())
orders = pd.DataFrame(
    {
        "region": random.choice(["north", "south", "west"], ORDER_COUNT, p=[0.5, 0.3, 0.2]),
        "hour": random.normal(14, 4, ORDER_COUNT).astype(int) % 24,
        "amount": random.lognormal(3, 0.5, ORDER_COUNT).round(2),
    }
)
orders.to_csv(Path(os.environ["KRUNTIME_ARTIFACTS_DIR"], "orders.csv"), index=False)
print(f"Extracted {len(orders)} orders of {day}")
