import { expect, test } from "vitest";
import { parse } from "yaml";
import { codeInputs } from "./code-inputs.ts";

/** `<a>` is short for a string with the expression `a`. */
const template = (name: string, yaml: string) => ({
  name,
  uid: name,
  generation: 1,
  spec: parse(yaml.replace(/<(.*?)>/g, '"${{ $1 }}"')),
});
const checkout = (ref: string) => `steps: [{uses: actions/checkout@v4, with: {ref: <${ref}>, path: <inputs.b>}}]`;
const names = ["a", "b", "vars_BRANCH", "github_actor"];

function found(job: string, candidates = names): string[] {
  const workflows = [template("called", `jobs: {job: {${checkout("inputs.commit || vars.branch")}}}`)];
  const actions = [template("fetch", checkout("inputs.commit"))];
  return codeInputs({ workflow: template("ci", `jobs: {job: {${job}}}`), workflows, actions }, candidates);
}

test("the overrides of the server, repository, commit and event always select code", () => {
  const overrides = [
    "server_url",
    "api_url",
    "repository",
    "sha",
    "ref",
    "head_ref",
    "base_ref",
    "event_repository_default_branch",
  ].map((name) => `github_${name}`);
  expect(found("", [...overrides, "github_triggering_actor", "github_shared"])).toEqual(overrides);
});

test.each<[string, string, string[]]>([
  ["a script", "steps: [{run: <inputs.a>}]", []],
  ["a checkout", checkout("inputs['A'] || 'inputs.b'"), ["a"]],
  ["a checkout of the event's commit", checkout("github.event.pull_request.head.sha"), []],
  [
    "a GitHub step",
    "steps: [{github: {step: {uses: actions/checkout@v4, with: {Repository: <github.event.inputs.a>}}}}]",
    ["a"],
  ],
  ["overrides in a checkout", checkout("vars.BRANCH || github.actor"), ["vars_BRANCH", "github_actor"]],
  ["a container", "container: {image: <inputs.a>, env: {B: <inputs.b>}}", ["a"]],
  ["a service", "services: {db: <inputs.a>}", ["a"]],
  ["the default server of a checkout", "env: {GITHUB_SERVER_URL: <inputs.a>}", ["a"]],
  ["a variable", `env: {REF: <inputs.a || env.REF>, B: <inputs.b>}, ${checkout("env.REF")}`, ["a"]],
  ["a matrix", "strategy: {matrix: {n: <inputs.b>, include: [{os: <inputs.a>}]}}, container: <matrix.os>", ["a"]],
  ["a computed matrix", "strategy: {matrix: <fromJSON(inputs.a)>}, container: <matrix.os>", ["a"]],
  ["an Action", "steps: [{uses: fetch, with: {commit: <inputs.a>, ref: <inputs.b>}}]", ["a"]],
  ["a called Workflow", "uses: called, with: {github_sha: <inputs.a>}", ["a", "vars_BRANCH"]],
  ["a GitHub call", "uses: called, github: {with: {commit: <inputs.a>}}", ["a", "vars_BRANCH"]],
  ["a ref that a step computes", checkout("steps.pick.outputs.ref"), names],
  ["a computed input name", checkout("inputs[inputs.a]"), names],
])("the inputs that select code through %s", (_, job, expected) => {
  expect(found(job)).toEqual(expected);
});
