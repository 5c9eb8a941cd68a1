import { expect, test } from "vitest";
import { parse } from "yaml";
import { yamlOptions } from "./yaml-options.ts";

const read = (text: string): unknown => parse(text, yamlOptions as object);

test.each([".", "-.", "+.", "._", "e5", "E10", ".e5", "-e1", "0x_", "0b_"])(
  "%s is a string, as for kubectl",
  (text) => {
    expect(read(text)).toBe(text);
  },
);

test.each([".5", "-.5", "1.", "1e3", "+1.5e-3"])("%s is a number", (text) => {
  expect(read(text)).toBe(Number(text));
});

test("underscores in an integer are ignored", () => {
  expect(["0_", "0_7", "0x_f", "0b1_0"].map(read)).toEqual([0, 7, 15, 2]);
});
