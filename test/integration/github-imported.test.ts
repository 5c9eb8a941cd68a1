/**
 * The YAML file is the unchanged output of `krt workflow import` at commit 154328e, which translated each step into a
 * script.
 */
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { krt, workDirectory } from "./support/krt.ts";

test("a Workflow that commit 154328e imported still runs", async () => {
  const cwd = await workDirectory();
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  await mkdir(join(cwd, "tools"));
  await writeFile(join(cwd, "tools/service-db"), "#!/bin/sh\nexec tail -f /dev/null\n", { mode: 0o755 });
  await writeFile(join(cwd, "ci.yaml"), await readFile(new URL("imported-154328e.yaml", import.meta.url)));
  const { code, out, err } = await krt(["local", "run", "--follow", "ci.yaml", "--set", "who=you"], {
    cwd,
    env: { HOME: cwd, PATH: `${join(cwd, "tools")}:${process.env.PATH}` },
  });
  expect(out, err).toContain("| marked= stored true\n");
  expect(out).toContain("| used= content hello-you main\n");
  expect(code).toBe(0);
});
