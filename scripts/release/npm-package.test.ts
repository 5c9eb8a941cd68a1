import { expect, test } from "vitest";
import { withoutMissingLinks } from "./npm-package.ts";

const rewrite = (markdown: string) => withoutMissingLinks("docs/a.md", markdown, (path) => path.startsWith("docs/"));

test.each([
  ["[the\ncode](../api/run.ts#L1)", "the\ncode (`api/run.ts` in the repository)"],
  ["[api/run.ts](../api/run.ts)", "`api/run.ts`"],
])("a link to a file outside the package becomes text: %j", (markdown, expected) => {
  expect(rewrite(markdown)).toBe(expected);
});

test("other links and code stay unchanged", () => {
  const markdown = "[b](b.md#top), [top](#top), [site](https://example.com/a) and `calls[0](../x)`";
  expect(rewrite(markdown)).toBe(markdown);
});

test("a missing picture is an error", () => {
  expect(() => rewrite("![a picture](../test/a.svg)")).toThrow("refers to ../test/a.svg");
});
