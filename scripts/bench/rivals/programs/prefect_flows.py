"""Usage: prefect_flows.py chain COUNT | parallel COUNT | revenue DATE | cached DATE"""

import sys
from typing import Any

import revenue_plot
import revenue_tables
from prefect import flow, task, unmapped
from prefect.cache_policies import INPUTS, NO_CACHE, TASK_SOURCE


@task
def trivial(index: int) -> None:
    print(f"task {index} done")


@flow
def chain(count: int) -> None:
    for index in range(count):
        trivial(index)


@flow
def parallel(count: int) -> None:
    trivial.map(range(count)).result()


def summarize(orders: Any, order_date: str, region: str) -> Any:
    """The date replaces the orders in the cache key, because a DataFrame has a different hash after it was stored."""
    return revenue_tables.summarize(orders, region)


@flow
def revenue(order_date: str, cached: bool) -> None:
    """With `cached`, a later run skips the tasks whose code and inputs are unchanged."""
    policy = INPUTS + TASK_SOURCE if cached else NO_CACHE
    orders = task(revenue_tables.extract, cache_policy=policy)(order_date)
    summarize_task = task(summarize, cache_policy=(INPUTS - "orders") + TASK_SOURCE if cached else NO_CACHE)
    tables = summarize_task.map(unmapped(orders), order_date, revenue_tables.REGIONS)
    task(revenue_plot.plot, cache_policy=NO_CACHE)(tables.result())


if __name__ == "__main__":
    work, argument = sys.argv[1:]
    if work in ("revenue", "cached"):
        revenue(argument, cached=work == "cached")
    else:
        {"chain": chain, "parallel": parallel}[work](int(argument))
