"""The pipeline of `npm run bench -- reuse`, which writes the two modules."""

from importlib import import_module

from metaflow import FlowSpec, step


class Forecast(FlowSpec):
    @step
    def start(self) -> None:
        self.model = import_module("train").main()
        self.next(self.end)

    @step
    def end(self) -> None:
        import_module("report").main(self.model)


if __name__ == "__main__":
    Forecast()
