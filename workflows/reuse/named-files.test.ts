import { expect, test } from "vitest";
import { firstNamedFile } from "./named-files.ts";

test.each([
  ["python train.py", "train.py"],
  ["./bin/train --fast", "bin/train"],
  ["cd models && python train.py", "models/train.py"],
  ['python "$PWD/models/train.py"', "models/train.py"],
  ["train --config=conf/model.yaml", "conf/model.yaml"],
  ['cat "sales 2027.csv"', "sales 2027.csv"],
  ["psql < übersicht.sql", "übersicht.sql"],
  ["pytest tests/test_train.py::test_fast", "tests/test_train.py"],
  ["python -m models.train", "src/models/train.py"],
  ["python -m models", "models/__main__.py"],
  ["import os, train\ntrain.main()", "train.py"],
  ["import numpy as np, train", "train.py"],
  ["from models import load, train as t", "models/train.py"],
  ["from models import (\n  load,\n  train,\n)", "models/train.py"],
  ["from models.train import main", "models/train.py"],
  ['const train = require("./lib/train")', "lib/train.js"],
])("%j names %s", (script, file) => {
  expect(firstNamedFile({ steps: [{ run: script }] }, ["other.txt", file])).toBe(file);
});

test.each([
  ["python pretrain.py", "train.py"],
  ["python a/main.py", "b/main.py"],
  ["echo train", "train.py"],
  ["cd models && python load.py", "models/train.py"],
  ["python -m models.load", "models/train.py"],
])("%j does not name %s", (script, file) => {
  expect(firstNamedFile(script, [file])).toBeUndefined();
});

test("a long module with many members does not exhaust the memory", () => {
  const members = Array.from({ length: 6000 }, (_, n) => `m${n}`);
  const script = `from ${"a.".repeat(16_000)}a import ${members}\nimport train`;
  expect(firstNamedFile(script, ["train.py"])).toBe("train.py");
});

test("the name of a step or a Runtime does not name a file", () => {
  const job = { "runs-on": "python", needs: ["load"], steps: [{ id: "train", name: "Before report.py", run: "true" }] };
  expect(firstNamedFile(job, ["bin/python", "load", "bin/train", "report.py"])).toBeUndefined();
});
