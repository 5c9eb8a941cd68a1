import { expect, test } from "vitest";
import type { CodeResult } from "#sdk/sessions/code.ts";
import { maxImageBytes } from "./read-file.ts";
import { describeExecution, maxImages } from "./run-code.ts";

const png = Buffer.from("89504e470d0a1a0a0000000d49484452", "hex");

function contentOf(results: readonly Partial<CodeResult>[]) {
  const execution = { stdout: "", stderr: "", text: undefined, error: undefined, executionCount: 1 };
  const [summary, ...images] = describeExecution({ ...execution, results: results as CodeResult[] }).content;
  return { text: summary?.type === "text" ? summary.text : "", images };
}

test("a model gets only images that its API accepts, and learns about the others", () => {
  const large = Buffer.concat([png, Buffer.alloc(maxImageBytes)]);
  const mislabelled = { png: Buffer.from("not an image"), text: "its text" };
  const { text, images } = contentOf([{ png: large }, mislabelled, ...Array(maxImages + 1).fill({ png })]);
  expect(images).toEqual(Array(maxImages).fill({ type: "image", mimeType: "image/png", data: png.toString("base64") }));
  expect(text).toMatch(/larger than \d+ bytes\)\nits text\n\(image 1\)\n(.*\n)+.*at most 8\)$/);
});

test("the text of many results is shortened as a whole", () => {
  expect(contentOf(Array(100).fill({ text: "x".repeat(10_000) })).text.length).toBeLessThan(51_000);
});
