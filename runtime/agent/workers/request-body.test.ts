import { expect, test } from "vitest";
import { utf8Body } from "./request-body.ts";

const read = (contentType: string, hex: string) =>
  Buffer.from(utf8Body({ id: "c", contentType, body: Buffer.from(hex, "hex") }));

test.each([
  ["text/plain; charset=iso-8859-1", "636166e9", "café"],
  ['Text/Plain;Charset="Latin-1"', "e9", "é"],
  ["text/csv; charset=windows-1252", "80", "€"],
  ["text/plain; charset=shift_jis", "93fa", "日"],
  ["text/plain; charset=utf-16", "feff00e9", "é"],
  ["text/plain; charset=us-ascii", "c3a9", "é"],
  ["application/json", "fffe3100", "1"],
  ["application/ld+json; charset=iso-8859-1", "22e922", '"é"'],
])("a body of %s is converted to UTF-8", (contentType, hex, text) => {
  expect(read(contentType, hex).toString()).toBe(text);
});

test("other types stay bytes, whatever their charset", () => {
  expect(read("application/xml; charset=iso-8859-1", "e9")).toEqual(Buffer.of(0xe9));
});

test.each([
  ["text/plain", "not valid utf-8"],
  ["application/json", "not valid utf-8"],
  ["text/plain; charset=klingon", '"klingon" in Content-Type is not supported'],
])("Latin-1 sent as %s is rejected instead of garbled", (contentType, why) => {
  expect(() => read(contentType, "22e922")).toThrow(
    expect.objectContaining({ reason: "InvalidInput", message: expect.stringContaining(why) }),
  );
});
