import { expect, test } from "vitest";
import { checkNpx } from "./npx.ts";

// The lint reads this file too.
const lines = (text: string) => checkNpx("a.md", text.replace("NPX", "npx")).map(({ line }) => line);

test.each(["NPX krt run", "NPX -y krt", "NPX --no krt", "NPX -- krt", '"command": "NPX",\n"args": ["krt", "mcp"]'])(
  "%j is rejected",
  (text) => expect(lines(`# Title\n${text}`)).toEqual([2]),
);

test.each(["NPX --no -- krt run", '"command": "NPX", "args": ["--no", "--", "krt"]', "NPX vitest run krt"])(
  "%j is allowed",
  (text) => expect(lines(text)).toEqual([]),
);
