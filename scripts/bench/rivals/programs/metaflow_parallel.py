from typing import Any

from metaflow import FlowSpec, Parameter, step


class Parallel(FlowSpec):
    count = Parameter("count", type=int)

    @step
    def start(self) -> None:
        self.indexes = list(range(self.count))
        self.next(self.trivial, foreach="indexes")

    @step
    def trivial(self) -> None:
        print(f"task {self.input} done")
        self.next(self.join)

    @step
    def join(self, inputs: Any) -> None:
        self.next(self.end)

    @step
    def end(self) -> None:
        pass


if __name__ == "__main__":
    Parallel()
