import { expect, test } from "vitest";
import { footprintOf } from "./footprint.ts";

const mebibyte = 2 ** 20;
const filesOf = (sizes: Record<string, number>) =>
  Object.entries(sizes).map(([path, size]) => ({ path, sizeBytes: size * mebibyte }));

test("an ordinary installation is copied whole", () => {
  const files = filesOf({ "venv/numpy.libs/libopenblas.so": 35, "venv/pyarrow/libarrow.so.2100": 70 });

  expect(footprintOf(files)).toEqual({ copiedBytes: 105 * mebibyte, totalBytes: 105 * mebibyte, shared: [] });
});

test("a large installation shares its native libraries and its largest files, but not its code", () => {
  const files = filesOf({
    "venv/torch/libtorch.so": 900,
    "venv/triton/ptxas": 35,
    "venv/nvidia/libcupti.so.13": 4,
    "venv/torch/operators.py": 2,
    "venv/gradio/bundle.js": 3,
    "generated/extension.so": 20,
  });

  expect(footprintOf(files)).toEqual({
    copiedBytes: 25 * mebibyte,
    totalBytes: 964 * mebibyte,
    shared: files.slice(0, 3),
  });
});
