import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Type } from "@sinclair/typebox";
import { expect, test } from "vitest";
import { Count, Flag, Model, Text } from "#api/schema/contract.ts";
import { MapOf } from "#api/schema/kind.ts";
import { modelsModule, renderPythonModels } from "./generate-python-models.ts";

async function python(module: string, program: string): Promise<string[]> {
  const { stdout } = await promisify(execFile)("python3", ["-c", `${module}\n${program}`]);
  return stdout.trimEnd().split("\n");
}

test("a generated class converts nested JSON, fills in defaults and ignores unknown fields", async () => {
  const Part = Model("Part", 'A "part"', { sizeBytes: Count("A \\N.") });
  const Whole = Model("Whole", "A whole.", {
    first: Type.Optional(Part),
    from: Text("A keyword."),
    byName: MapOf(Type.Array(Part)),
    tags: Type.Array(Type.String()),
    isOn: Type.Optional({ ...Flag("A flag."), default: true }),
  });
  const program = `
print(Whole.from_json({"from": "a", "new": 1}))
print(Whole.from_json({"from": "a", "first": {"sizeBytes": 1}, "byName": {"k": [{"sizeBytes": 2}]}, "tags": ["t"], "isOn": False}))
print(Part.__doc__)`;
  expect(await python(modelsModule([Whole]), program)).toEqual([
    "Whole(from_='a', first=None, by_name={}, tags=(), is_on=True)",
    "Whole(from_='a', first=Part(size_bytes=1), by_name={'k': (Part(size_bytes=2),)}, tags=('t',), is_on=False)",
    'A "part"',
  ]);
});

test("two different models cannot have the same name", () => {
  const models = [Model("Part", "", { a: Text("") }), Model("Part", "", { b: Text("") })];
  expect(() => modelsModule(models)).toThrow("two different models are named Part");
});

test("the first classes of the SDK keep their positional arguments and their equality", async () => {
  const fields = {
    Artifact: "name type size_bytes digest",
    Task: "name namespace phase done reason message exit_code outputs artifacts",
    LogLine: "stream message time",
    Revision: "number deployed creation_time failure",
    Function:
      "name runtime phase ready_replicas min_replicas max_replicas revision deployed_revision revisions reason message",
    CommandResult: "exit_code stdout stderr message signal",
  };
  const program = [
    ...Object.entries(fields).map(([name, old]) => `print(*${name}.__match_args__[:${old.split(" ").length}])`),
    'print(Task("a", "n", "Succeeded", True).succeeded)',
    'print(CommandResult(0, "", "", "a", "b") == CommandResult(0, "", ""))',
    'print(Artifact("a", "File", 1, "d", "text/plain") == Artifact("a", "File", 1, "d"))',
  ].join("\n");
  const module = (await renderPythonModels()).get("sdk/python/src/kruntimes/models.py") ?? "";
  expect(await python(module, program)).toEqual([...Object.values(fields), "True", "True", "True"]);
});
