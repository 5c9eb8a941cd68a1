import { expect, test } from "vitest";
import { duplicates, type Manifest, nameOf, toManifest } from "./manifest.ts";
import { parseManifests } from "./parse.ts";
import { formatProblem } from "./problem.ts";

const read = (text: string, namespace?: string) =>
  parseManifests("f.yaml", text).documents.map((document) => toManifest(document, namespace));

const head = "apiVersion: kruntimes.io/v1alpha1\nkind: Run\n";

const rejections: Record<string, { text: string; namespace?: string; want: string }> = {
  "a list": {
    text: "- a\n",
    want: "f.yaml:1:1: this document is not an object. A manifest needs apiVersion, kind, metadata and spec.",
  },
  "a string": {
    text: "hello\n",
    want: "f.yaml:1:1: this document is not an object. A manifest needs apiVersion, kind, metadata and spec.",
  },
  "no kind": {
    text: "apiVersion: v1\nmetadata: {name: a}\n",
    want: "f.yaml:1:1: kind is missing. Specify the kind of object, e.g. kind: Workflow.",
  },
  "no apiVersion": {
    text: "kind: Run\nmetadata: {name: a}\n",
    want: "f.yaml:1:1: apiVersion is missing. Specify the API version, e.g. apiVersion: kruntimes.io/v1alpha1.",
  },
  "a kind that is misspelt": {
    text: "apiVersion: kruntimes.io/v1alpha1\nkind: Workflw\nmetadata: {name: a}\n",
    want: 'f.yaml:2:1: unknown kind "Workflw". Did you mean Workflow?',
  },
  "an unknown kind": {
    text: "apiVersion: v1\nkind: Gizmo\nmetadata: {name: a}\n",
    want:
      'f.yaml:2:1: unknown kind "Gizmo". Supported kinds: Namespace, Secret, ConfigMap, ServiceAccount, RoleBinding, Service, ' +
      "NetworkPolicy, PersistentVolumeClaim, Runtime, PersistentWorkspace, SessionSnapshot, Action, Workflow, " +
      "Run, Function, Batch, WorkflowRun, WorkflowAction.",
  },
  "a kind that has a kruntimes alternative": {
    text: "apiVersion: batch/v1\nkind: Job\nmetadata: {name: a}\n",
    want: "f.yaml:2:1: krt does not support the kind Job. Use a Run.",
  },
  "a wrong version": {
    text: "kind: Run\napiVersion: kruntimes.io/v1\nmetadata: {name: a}\n",
    want: "f.yaml:2:1: kind Run does not exist in apiVersion kruntimes.io/v1. Use apiVersion: kruntimes.io/v1alpha1.",
  },
  "no name": {
    text: `${head}metadata: {labels: {a: b}}\n`,
    want: "f.yaml:3:1: Run: metadata.name is missing. Give the object a name.",
  },
  "no metadata": { text: head, want: "f.yaml:1:1: Run: metadata.name is missing. Give the object a name." },
  "a name that is a list": {
    text: `${head}metadata: {name: [a]}\n`,
    want: "f.yaml:3:12: Run: metadata.name must be a string, but is a list",
  },
  "metadata that is a string": {
    text: `${head}metadata: hello\n`,
    want: "f.yaml:3:1: Run: metadata must be a map, but is a string. Put name on an indented line under metadata.",
  },
  "a kind that is a boolean": {
    text: "apiVersion: v1\nkind: true\nmetadata: {name: a}\n",
    want: "f.yaml:2:1: kind must be a string, but is true. Specify the kind of object, e.g. kind: Workflow.",
  },
  "an apiVersion that is a number": {
    text: "apiVersion: 1\nkind: Run\nmetadata: {name: a}\n",
    want: "f.yaml:1:1: apiVersion must be a string, but is the number 1. Specify the API version, e.g. apiVersion: kruntimes.io/v1alpha1.",
  },
  "labels that are a list": {
    text: `${head}metadata: {name: a, labels: [b]}\n`,
    want: "f.yaml:3:21: Run: metadata.labels must be a map, but is a list",
  },
  "a namespace that differs from the command line": {
    text: `${head}metadata:\n  name: a\n  namespace: one\n`,
    namespace: "two",
    want: "f.yaml:5:3: namespace one does not match --namespace two. Remove metadata.namespace or omit --namespace.",
  },
  "a namespace that is a list": {
    text: `${head}metadata:\n  name: a\n  namespace: [one]\n`,
    want: "f.yaml:5:3: Run: metadata.namespace must be a string, but is a list",
  },
};

test.each(Object.entries(rejections))("rejected: %s", (_, { text, namespace, want }) => {
  const [problem] = read(text, namespace);
  expect(problem && "message" in problem ? formatProblem(problem) : problem).toBe(want);
});

const contexts: Record<string, { metadata: string; namespace?: string; want: string | undefined }> = {
  "default if no namespace is specified": { metadata: "{name: a}", want: "default" },
  "the namespace from the command line": { metadata: "{name: a}", namespace: "ci", want: "ci" },
  "the namespace of the object": { metadata: "{name: a, namespace: ci}", want: "ci" },
  "an empty namespace is ignored": { metadata: "{name: a, namespace: ''}", want: "default" },
  "a null namespace is ignored": { metadata: "{name: a, namespace: }", namespace: "ci", want: "ci" },
  "a name that the server generates": { metadata: "{generateName: a-}", want: "default" },
};

test.each(Object.entries(contexts))("namespace: %s", (_, { metadata, namespace, want }) => {
  const [manifest] = read(`${head}metadata: ${metadata}\n`, namespace);
  expect((manifest as Manifest).object.metadata.namespace).toBe(want);
});

test("an object without a namespace gets none", () => {
  const [manifest] = read("apiVersion: v1\nkind: Namespace\nmetadata: {name: ci}\n", "other");
  expect((manifest as Manifest).object.metadata).toEqual({ name: "ci" });
});

test("objects are identified by kind and name", () => {
  const manifests = read(`${head}metadata: {name: a}\n---\n${head}metadata: {generateName: b-}\n`) as Manifest[];
  expect(manifests.map(nameOf)).toEqual(["Run a", "Run b-*"]);
});

test("a duplicate is reported with the position of its first definition", () => {
  const withName = `${head}metadata:\n  name: a\n`;
  const other = `${head}metadata:\n  name: a\n  namespace: other\n`;
  const withGenerateName = `${head}metadata:\n  generateName: a-\n`;
  const manifests = read([withName, other, withGenerateName, withName, withGenerateName].join("---\n")) as Manifest[];
  expect(duplicates(manifests).map(formatProblem)).toEqual([
    "f.yaml:20:3: Run a is already defined at f.yaml:4. Rename or remove one of them.",
  ]);
});
