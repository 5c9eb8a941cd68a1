"""extract.py and summarize.py of examples/revenue as functions, which is how users of the rivals write them."""

from datetime import date
from typing import Any

REGIONS = ["north", "south", "west"]
ORDER_COUNT = 50_000


def extract(order_date: str) -> Any:
    # A process that does not need these packages must not pay for their import.
    import numpy as np
    import pandas as pd

    day = date.fromisoformat(order_date)
    random = np.random.default_rng(day.toordinal())
    orders = pd.DataFrame(
        {
            "region": random.choice(REGIONS, ORDER_COUNT, p=[0.5, 0.3, 0.2]),
            "hour": random.normal(14, 4, ORDER_COUNT).astype(int) % 24,
            "amount": random.lognormal(3, 0.5, ORDER_COUNT).round(2),
        }
    )
    print(f"Extracted {len(orders)} orders of {day}")
    return orders


def summarize(orders: Any, region: str) -> Any:
    revenue = orders[orders.region == region].groupby("hour").amount.sum().rename(region)
    print(f"Revenue in the {region}: {revenue.sum():,.0f}")
    return revenue
