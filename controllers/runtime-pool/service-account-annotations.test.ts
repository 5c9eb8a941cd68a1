import { expect, test } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { podTemplate } from "./pod-template.ts";

const spec = { containers: [{ name: "runtime", image: "a" }] };
const templateOf = (change: Partial<RuntimeSpec>) =>
  podTemplate(
    { metadata: { name: "bash", uid: "u" }, spec: { template: { spec }, ...change } },
    { image: "platform", clusterUid: "c" },
  );
const withAnnotations = (annotations: Record<string, string>) => ({ serviceAccount: { annotations } });

test("only a change of the ServiceAccount's annotations replaces the Pods", () => {
  const first = templateOf(withAnnotations({ role: "a", note: "n" }));
  expect(templateOf(withAnnotations({ note: "n", role: "a" }))).toEqual(first);
  expect(templateOf(withAnnotations({ role: "b", note: "n" }))).not.toEqual(first);
  expect(templateOf(withAnnotations({}))).toEqual(templateOf({}));
});

test("programs get the role only if the template asks for it and the artifact store does not use it", () => {
  const key = "eks.amazonaws.com/skip-containers";
  const skipped = (change: Partial<RuntimeSpec>) =>
    templateOf({ ...withAnnotations({ role: "a" }), ...change }).metadata?.annotations?.[key];
  const template = { metadata: { annotations: { [key]: "" } }, spec };
  expect([
    skipped({}),
    skipped({ template }),
    skipped({ template, artifactStore: { driver: "S3", s3: { bucket: "b" } } }),
  ]).toEqual(["runtime", "", "runtime"]);
});
