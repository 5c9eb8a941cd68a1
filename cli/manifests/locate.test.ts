import { expect, test } from "vitest";
import { parseManifests } from "./parse.ts";

const text = `apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: ci
  labels:
    example.com/a.b: x
    example.com/a: y
spec:
  jobs:
    build:
      steps:
        - name: one
          run: "true"
        - {name: two, run: "false"}
    deploy: &same
      needs: [build, other]
    again: *same
`;

const [document] = parseManifests("f.yaml", text).documents;

const cases: Record<string, { path: string; want: string }> = {
  "a member with dots": { path: "spec.jobs.build.steps", want: "11:7" },
  "a member in brackets": { path: "spec.jobs[build].steps", want: "11:7" },
  "an item of a list": { path: "spec.jobs.build.steps[1]", want: "14:11" },
  "a member of an item": { path: "spec.jobs.build.steps[1].run", want: "14:23" },
  "an item in flow style": { path: "spec.jobs.deploy.needs[1]", want: "16:22" },
  "a key that holds dots and slashes": { path: "metadata.labels[example.com/a.b]", want: "6:5" },
  "the longest matching key is chosen": { path: "metadata.labels.example.com/a.b", want: "6:5" },
  "the shorter key is chosen if only it matches": { path: "metadata.labels.example.com/a", want: "7:5" },
  "a missing field is located at its parent": { path: "spec.jobs.deploy.steps[0].run", want: "15:5" },
  "an index out of range": { path: "spec.jobs.build.steps[7].run", want: "11:7" },
  "an index into a map": { path: "spec.jobs[0]", want: "9:3" },
  "a value inside an alias is located at the alias's key": { path: "spec.jobs.again.needs[0]", want: "17:5" },
  "a name does not match as a prefix of another name": { path: "spec.jobs.buil", want: "9:3" },
  "an empty path locates the object": { path: "", want: "1:1" },
  "a path into a string": { path: "metadata.name.x", want: "4:3" },
  "a malformed path": { path: "<nil>", want: "1:1" },
};

test.each(Object.entries(cases))("%s", (_, { path, want }) => {
  const { line, column } = document?.at(path) ?? { line: 0, column: 0 };
  expect(`${line}:${column}`).toBe(want);
});
