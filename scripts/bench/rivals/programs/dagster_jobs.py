"""Usage: dagster_jobs.py chain COUNT | parallel COUNT | revenue DATE | resume DATE"""

import sys
from typing import Any

import dagster as dg
import revenue_plot
import revenue_tables


def trivial(index: int) -> Any:
    @dg.op(name=f"task_{index}", ins={"after": dg.In(dg.Nothing)}, out=dg.Out(dg.Nothing))
    def print_index() -> None:
        print(f"task {index} done")

    return print_index


def trivial_job(count: int, is_chain: bool) -> Any:
    @dg.job
    def tasks() -> None:
        previous = trivial(0)()
        for index in range(1, count):
            previous = trivial(index)(previous) if is_chain else trivial(index)()

    return tasks


@dg.op
def extract() -> Any:
    return revenue_tables.extract(sys.argv[2])


def summarize(region: str) -> Any:
    @dg.op(name=f"summarize_{region}")
    def summarize_region(orders: Any) -> Any:
        return revenue_tables.summarize(orders, region)

    return summarize_region


@dg.op
def plot(tables: Any) -> None:
    revenue_plot.plot(tables)


@dg.job(executor_def=dg.in_process_executor)
def revenue() -> None:
    orders = extract()
    plot([summarize(region)(orders) for region in revenue_tables.REGIONS])


def execute(instance: Any, work: str, argument: str) -> Any:
    if work in ("chain", "parallel"):
        return trivial_job(int(argument), is_chain=work == "chain").execute_in_process(instance=instance)

    # Unlike execute_in_process(), execute_job() stores the outputs that a re-execution needs.
    options = None
    if work == "resume":
        [failed] = instance.get_runs(dg.RunsFilter(statuses=[dg.DagsterRunStatus.FAILURE]), limit=1)
        options = dg.ReexecutionOptions.from_failure(failed.run_id, instance)
    return dg.execute_job(dg.reconstructable(revenue), instance, reexecution_options=options, raise_on_error=True)


if __name__ == "__main__":
    with dg.DagsterInstance.get() as instance:
        sys.exit(0 if execute(instance, *sys.argv[1:]).success else 1)
