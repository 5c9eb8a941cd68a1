import { expect, test } from "vitest";
import { checkLinks } from "./links.ts";

const repository = {
  "docs/guide/README.md":
    '# Guide\n## `run: <NAME>` & *more*\n## Größe\n## Limits\n## Limits\n<a id="old"></a>\n\n```sh\n# Comment\n```',
  "docs/guide/a b.svg": "",
  "src/main.ts": "",
};

const findings = (file: string, text: string): string[] =>
  checkLinks(new Map(Object.entries({ ...repository, [file]: text }))).map(
    ({ line, message }) => `${line}: ${message}`,
  );

test.each([
  "[a](guide/README.md#run-name--more) [b](guide/#größe) [c](guide#limits-1) [d](guide/README.md#old)",
  "[a](#title) [b](../src/) [c](/src/main.ts#L3) [d](..) ![e](guide/a%20b.svg)",
  "[a](https://example.com/missing.md) `[b](missing.md)`\n```\n[c](missing.md)\n```",
])("%j is allowed", (text) => expect(findings("docs/page.md", `# Title\n${text}`)).toEqual([]));

test.each([
  ["[a](missing.md)", "docs/missing.md does not exist"],
  ["[a](guide/readme.md)", "docs/guide/readme.md does not exist"],
  ["![a](a.svg)", "docs/a.svg does not exist"],
  ['<img src="a.svg">', "docs/a.svg does not exist"],
  ["[a](../../src/main.ts)", "../src/main.ts does not exist"],
  ["[a](#limits)", "docs/page.md has no heading #limits"],
  ["[a](guide/#limits-2)", "docs/guide/README.md has no heading #limits-2"],
  ["[a](guide/#comment)", "docs/guide/README.md has no heading #comment"],
  ["| [a](b.md) |\n| --- |", "docs/b.md does not exist"],
  ["[a]: b.md\n\n[a]", "docs/b.md does not exist"],
])("%j is rejected", (text, reason) => {
  expect(findings("docs/page.md", `# Title\n${text}`)).toEqual([
    expect.stringMatching(`^2: broken link .*: ${reason}$`),
  ]);
});

test("a page that a message mentions must exist, with its heading", () => {
  const text =
    "See docs/guide/README.md#limits.\nSee docs/moved.md.\n(docs/guide/README.md#moved)\ndocs/NAME.md a/docs/b.md";
  expect(findings("chart/values.yaml", text)).toEqual([
    "2: docs/moved.md does not exist",
    "3: docs/guide/README.md has no heading #moved",
  ]);
});

test("a test may use sample paths, except in the folders of the manual", () => {
  expect(findings("a.test.ts", '"docs/a.md"\n"../docs/guide/a.md"')).toEqual(["2: docs/guide/a.md does not exist"]);
});
