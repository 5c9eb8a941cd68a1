import { expect, test } from "vitest";
import * as sdk from "#sdk/index.ts";
import { cliPage } from "./cli.ts";
import { helmValues } from "./helm-values.ts";
import { pythonDefinitions, pythonSdkPage } from "./python-sdk.ts";
import { docToMarkdown, typescriptSdkPage } from "./typescript-sdk.ts";

test("the CLI reference has nested commands, flags and examples, but no hidden commands", () => {
  const page = cliPage();
  expect(page).toContain("\n## krt local up\n");
  expect(page).toContain("| `--retries <number>` |");
  expect(page).toContain("```text\nExamples:\n");
  expect(page).not.toContain("__complete");
});

test("Helm values get the comment above them, including values that are merged from an anchor", () => {
  const text = [
    "# A.",
    "a: &shared",
    "  # First",
    "  # line.",
    "  x: 1",
    "  # Limits.",
    "  y:",
    "    cpu: 1",
    "# B.",
    "b:",
    "  <<: *shared",
    "  x: null",
  ].join("\n");
  expect(helmValues(text).map((value) => [value.path, value.default, value.description])).toEqual([
    ["a", undefined, "A."],
    ["a.x", "1", "First line."],
    ["a.y", '{"cpu":1}', "Limits."],
    ["b", undefined, "B."],
    ["b.x", "null", "First line."],
    ["b.y", '{"cpu":1}', "Limits."],
  ]);
});

test("the TypeScript reference has every exported value, and members that are inherited from unexported types", () => {
  const page = typescriptSdkPage();
  for (const name of Object.keys(sdk)) expect(page).toContain(`\n### ${name}\n`);
  expect(page).toContain("\n#### Cluster.createRun\n");
  expect(page).toContain("\n#### OperationFailedError.stdout\n");
});

test("the tags of a doc comment become a list", () => {
  expect(docToMarkdown("Reads {@link Run}. @param name the\nname\n@throws {StatusError} if missing")).toBe(
    "Reads `Run`.\n\n- `name`: the name\n- Throws StatusError if missing",
  );
});

test("Python classes are read with their fields, attributes and methods", () => {
  const source = `class A(B):
    """One.

    Two.
    """

    size: int = 0
    """In bytes."""

    def __init__(self, env: dict[str, str], code: int) -> None:
        self.env = env

    @property
    async def run(
        self,
    ) -> None:
        """Runs."""
        local: int = 1


def connect() -> A:
    return A()
`;
  expect(pythonDefinitions(source)).toMatchObject([
    {
      signature: "class A(B)",
      doc: "One.\n\nTwo.",
      members: [
        { signature: "size: int = 0", doc: "In bytes." },
        { signature: "env: dict[str, str]" },
        { name: "__init__" },
        { signature: "@property\nasync def run(\n    self,\n) -> None", doc: "Runs." },
      ],
    },
    { signature: "def connect() -> A", doc: "" },
  ]);
});

test("the Python reference has public and inherited members, but no private members", () => {
  const page = pythonSdkPage(new Map());
  expect(page).toContain("\n### Cluster.open_session\n");
  expect(page).toContain("\n### SessionEndedError.stdout\n");
  expect(page).not.toMatch(/^### \w+\._/m);
});
