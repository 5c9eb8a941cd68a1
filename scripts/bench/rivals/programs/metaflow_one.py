from metaflow import FlowSpec, step


class One(FlowSpec):
    @step(start=True, end=True)
    def trivial(self) -> None:
        print("task 0 done")


if __name__ == "__main__":
    One()
