/** Uses the committed schema in the language server that VS Code, Neovim and other editors run. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Ajv } from "ajv";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startYamlEditor, type YamlEditor } from "#test/support/yaml-editor.ts";
import { schemaPath } from "./generate-schema.ts";

const root = join(import.meta.dirname, "..");
const read = (path: string) => readFileSync(join(root, path), "utf8");
let editor: YamlEditor;

beforeAll(async () => {
  editor = await startYamlEditor({ [join(root, schemaPath)]: "*.yaml" });
});
afterAll(() => editor[Symbol.dispose]());

const header = "apiVersion: kruntimes.io/v1alpha1";
const object = (kind: string, spec: string) =>
  `${header}\nkind: ${kind}\nmetadata: {name: a}\nspec:\n  ${spec.replaceAll("\n", "\n  ")}\n`;
const job = (keys: string) => `jobs:\n  a:\n    ${keys.replaceAll("\n", "\n    ")}`;
const withJob = (keys: string) => object("Workflow", job(`${keys}\nruns-on: bash\nsteps: [{run: make}]`));
const withSpec = (keys: string) => object("Workflow", `${keys}\n${job("uses: other")}`);

test("the schema is a valid JSON Schema", () => {
  expect(new Ajv().validateSchema(JSON.parse(read(schemaPath)))).toBe(true);
});

test("the examples and the manifests in the manual have no problems", async () => {
  const examples = globSync("examples/**/*.yaml", { cwd: root }).map((file) => ({ file, text: read(file) }));
  const blocks = globSync("docs/**/*.md", { cwd: root }).flatMap((file) =>
    [...read(file).matchAll(/^```yaml\n(apiVersion: [\s\S]*?)^```$/gm)].map(([, text = ""]) => ({ file, text })),
  );
  expect(examples).not.toEqual([]);
  expect(blocks).not.toEqual([]);
  const problems = [...examples, ...blocks].map(async ({ file, text }) =>
    (await editor.problems(text)).map((problem) => `${file}: ${problem}`),
  );
  expect((await Promise.all(problems)).flat()).toEqual([]);
});

test.concurrent.for([
  withSpec("on: workflow_dispatch"),
  withSpec("on: [workflow_call]"),
  withSpec("on: {workflow_dispatch: , webhook: }"),
  withSpec("concurrency: deploy\nenv: {A: 1, B: true, C: , D: {valueFrom: {secretKeyRef: {name: a, key: b}}}}"),
  withJob("needs: b\nif: false\ncontainer: node\nconcurrency: {group: a, limit: '${{ inputs.n }}'}"),
  withJob("needs: [b]\ncontainer: {image: node}\nservices: {db: {image: postgres, ports: [5432, '1:2']}}"),
  "apiVersion: argoproj.io/v1alpha1\nkind: Workflow\nspec: {entrypoint: main}\n",
])("this has no problems: %j", async (text, { expect }) => {
  expect(await editor.problems(text)).toEqual([]);
});

test.concurrent.for([
  [withJob("run-on: bash"), "7: Property run-on is not allowed"],
  [withJob("timeout: 5 minutes"), "7: Use a duration such as"],
  [withJob("needs: {b: 1}"), "7: Incorrect type"],
  [withJob("environment: production"), "7: This field is not supported. Remove it. To require an approval"],
  [withSpec("on: {push: {}}"), "5: Property push is not allowed"],
  [withSpec("on: {schedule: [{timeZone: UTC}]}"), '5: Missing property "cron"'],
  [withSpec("on: {schedule: [{cron: '@daily', concurrencyPolicy: forbid}]}"), "5: Value is not accepted"],
  [withSpec("on: {webhook: {input: {}}}"), "5: Property input is not allowed"],
  [object("Action", "steps: [{run: make, suspend: {}}]"), "5: This field is not supported. An Action cannot contain"],
  [object("Workflw", "jobs: {}"), "2: Value is not accepted"],
  [withJob("").replace("v1alpha1", "v1"), '1: Value must be "kruntimes.io/v1alpha1"'],
  [`${withJob("")}---\n${object("Run", "runtime: [bash]")}`, "15: Incorrect type"],
])("a mistake is underlined: %j", async ([text = "", problem = ""], { expect }) => {
  expect(await editor.problems(text)).toEqual([expect.stringContaining(problem)]);
});

test.each([
  ["apiVersion: §", ["kruntimes.io/v1alpha1"]],
  [`${header}\nkind: §`, ["Workflow", "Runtime"]],
  [object("Run", "§"), ["runtime", "source"]],
  [object("Workflow", job("§")), ["runs-on", "needs", "steps"]],
  [object("WorkflowRun", job("steps:\n  - run: make\n    §")), ["working-directory", "artifacts"]],
  [object("Workflow", job("steps:\n  - shell: §")), ["bash", "python"]],
  [withSpec("on:\n  §"), ["schedule", "webhook"]],
  [withSpec("on:\n  schedule:\n    - cron: '@daily'\n      §"), ["timeZone", "concurrencyPolicy"]],
  [withSpec("on:\n  schedule:\n    - concurrencyPolicy: §"), ["Allow", "Forbid", "Replace"]],
  [withSpec("on:\n  webhook:\n    §"), ["if", "inputs", "key"]],
])("the suggestions in %j include %j", async (text, labels) => {
  expect(await editor.complete(text)).toEqual(expect.arrayContaining(labels));
});

test("unsupported fields and the fields of other kinds are not suggested", async () => {
  const labels = await editor.complete(object("Workflow", "§"));
  expect(labels).toContain("jobs");
  expect(labels.filter((label) => ["permissions", "true", "runtime"].includes(label))).toEqual([]);
});

test.each([
  [withJob("ne§eds: b"), "Jobs that must succeed"],
  [withJob("concurrency: {gr§oup: a}"), "Name of the group"],
  [withSpec("on: {schedule: [{cr§on: '@daily'}]}"), /cron/i],
  [withSpec("on: {webhook: {k§ey: a}}"), /deliver/i],
])("the tooltip in %j describes the field", async (text, description) => {
  expect(await editor.hover(text)).toMatch(description);
});

test("a comment in the file can select the schema", async () => {
  using unconfigured = await startYamlEditor({});
  const text = `# yaml-language-server: $schema=${join(root, schemaPath)}\n${withJob("run-on: bash")}`;
  expect(await unconfigured.problems(text)).toEqual([expect.stringContaining("run-on is not allowed")]);
});
