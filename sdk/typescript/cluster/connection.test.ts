import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { contextNames } from "./connection.ts";

afterEach(() => vi.unstubAllEnvs());

test("contexts are those of all files of KUBECONFIG that are there, or of the one that is named", () => {
  const directory = mkdtempSync(join(tmpdir(), "contexts-"));
  const file = (name: string) => {
    const path = join(directory, name);
    writeFileSync(path, `contexts: [{name: ${name}, context: {cluster: c}}]`);
    return path;
  };
  const [one, two] = [file("one"), file("two")];
  vi.stubEnv("KUBECONFIG", [one, join(directory, "absent"), "", two, one].join(delimiter));
  expect(contextNames(undefined)).toEqual(["one", "two"]);
  expect(contextNames(two)).toEqual(["two"]);
});
