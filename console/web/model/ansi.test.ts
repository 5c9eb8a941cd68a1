import { expect, test } from "vitest";
import { piecesOf, plainText } from "./ansi.ts";

const code = "\u001b";

test("a line without codes is one piece of text", () => {
  expect(piecesOf("plain <b>text</b>")).toEqual([{ text: "plain <b>text</b>", classes: "" }]);
});

test("colors and styles become classes, and the rest of the 256-color palette becomes RGB", () => {
  expect(piecesOf(`${code}[1;31mbad${code}[0m and ${code}[38;5;208morange`)).toEqual([
    { text: "bad", classes: "ansi-red ansi-bold" },
    { text: " and ", classes: "" },
    { text: "orange", classes: "", color: "rgb(255 135 0)" },
  ]);
  expect(piecesOf(`${code}[38;5;232mgray`)[0]?.color).toBe("rgb(8 8 8)");
  expect(piecesOf(`${code}[38;2;1;2;3mown`)[0]?.color).toBe("rgb(1 2 3)");
});

test.each([
  ["a window title", `a${code}]0;title\u0007b`, "ab"],
  ["a hyperlink", `${code}]8;;https://x.test${code}\\link${code}]8;;${code}\\`, "link"],
  ["cursor movements", `a${code}[2J${code}[1;1Hb`, "ab"],
  ["other control characters", "a\u0000\u0008b\tc", "ab\tc"],
  ["an overwritten line", "10%\r50%\r100%", "100%"],
  ["a Windows line ending", "text\r", "text"],
])("%s leaves only text", (_, line, text) => {
  expect(plainText(line)).toBe(text);
});
