import fc from "fast-check";
import { expect, test } from "vitest";
import { resultLine } from "./item-result.ts";
import { ItemStream, joinOutput } from "./item-stream.ts";

const mark = "\x1emark:";

test("items are separated wherever the stream is cut, and each keeps at most the limit", () => {
  fc.assert(
    fc.property(
      fc.array(fc.string({ unit: fc.constantFrom("a", "\n", "\x1e", "m") })),
      fc.integer({ min: 1, max: 20 }),
      (outputs, size) => {
        const bytes = Buffer.from(`${outputs.map((output, index) => `${output}${mark}${index}\n`).join("")}rest`);
        const stream = new ItemStream(mark, 8);
        const items = [];
        for (let at = 0; at < bytes.length; at += size) items.push(...stream.push(bytes.subarray(at, at + size)));
        expect(items).toEqual(
          outputs.map((output, index) => ({
            bytes: output.slice(0, 8),
            ...(output.length > 8 && { tail: output.slice(-2) }),
            note: String(index),
          })),
        );
        expect(stream.end().bytes).toBe("rest");
      },
    ),
  );
});

test("a result has no part of a Secret, even if the output was cut in the middle of it", () => {
  const secret = "correct-horse";
  const masking = { secrets: [secret], mask: (text: string) => text.replaceAll(secret, "***") };
  const stdout = { bytes: `${secret}${".".repeat(100)}correct-ho`, tail: "" };
  const end = { stdout, json: JSON.stringify({ [secret]: [secret, '"'] }), outputs: { token: secret } };
  const line = resultLine({ index: 0, line: "0", isJson: true }, end, 1, masking);
  expect(line).not.toContain("correct");
  expect(JSON.parse(line)).toMatchObject({
    value: { "***": ["***", '"'] },
    outputs: { token: "***" },
    truncated: true,
  });
});

test("the output of a terminated item does not end in part of a Secret", () => {
  const masking = { secrets: ["correct-horse"], mask: (text: string) => text };
  const error = { reason: "Timeout" as const, message: "too slow" };
  const end = { stdout: { bytes: "key: correct-ho" }, error };

  const line = resultLine({ index: 0, line: "0", isJson: true }, end, 1, masking);

  expect(JSON.parse(line)).toMatchObject({ stdout: "key: ***", masked: ["stdout"] });
});

test("both ends of long output are kept without a part of a Secret, wherever the cuts are", () => {
  const secret = "ABCDEFGHIJKL";
  const masking = { secrets: [secret], mask: (text: string) => text.replaceAll(secret, "***") };
  const padding = fc.nat({ max: 2 * secret.length }).map((length) => ".".repeat(length));
  fc.assert(
    fc.property(padding, padding, fc.constantFrom(" ", "\n"), (before, after, separator) => {
      const printed = ["first", before, (secret + separator).repeat(200), after, "last\n"];
      const stderr = joinOutput(
        printed.map((bytes) => ({ bytes })),
        1024,
      );

      const result = JSON.parse(resultLine({ index: 0, line: "0", isJson: true }, { stderr }, 1, masking));

      expect(result.stderr.replace("KiB", "")).toMatch(/^first[^A-L]*was left out[^A-L]*last\n$/);
    }),
  );
});
