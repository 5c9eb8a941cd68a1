"""The required steps `start` and `end` are two of the tasks, so the count must be at least three."""

from metaflow import FlowSpec, Parameter, step


class Chain(FlowSpec):
    count = Parameter("count", type=int)

    @step
    def start(self) -> None:
        self.position = 0
        print("task 0 done")
        self.next(self.trivial)

    @step
    def trivial(self) -> None:
        self.position += 1
        print(f"task {self.position} done")
        self.route = "again" if self.position < self.count - 2 else "last"
        self.next({"again": self.trivial, "last": self.end}, condition="route")

    @step
    def end(self) -> None:
        print(f"task {self.position + 1} done")


if __name__ == "__main__":
    Chain()
