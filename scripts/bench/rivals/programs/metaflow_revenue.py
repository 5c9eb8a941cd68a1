from typing import Any

import revenue_plot
import revenue_tables
from metaflow import FlowSpec, Parameter, step


class Revenue(FlowSpec):
    date = Parameter("date")

    @step
    def start(self) -> None:
        self.orders = revenue_tables.extract(self.date)
        self.regions = revenue_tables.REGIONS
        self.next(self.summarize, foreach="regions")

    @step
    def summarize(self) -> None:
        self.table = revenue_tables.summarize(self.orders, self.input)
        self.next(self.plot)

    @step
    def plot(self, inputs: Any) -> None:
        revenue_plot.plot([branch.table for branch in inputs])
        self.next(self.end)

    @step
    def end(self) -> None:
        pass


if __name__ == "__main__":
    Revenue()
