import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { programsVariable } from "../integration/support/entry.ts";

/**
 * Compiles the programs once for all test files: krt, agents and executors start in a third of the time that they need from their
 * sources, and a test cluster starts two for each Pod.
 */
export default async function compilePrograms(): Promise<() => Promise<void>> {
  const cache = resolve(".cache");
  await mkdir(cache, { recursive: true });
  // Below the checkout, where the packages are found that cannot be compiled in.
  const directory = await mkdtemp(join(cache, "programs-"));
  await promisify(execFile)(process.execPath, [resolve("scripts/build/app.ts"), join(directory, "dist/app")]);
  // As in the package: without their sources beside them, the commands start what is compiled.
  await cp("bin", join(directory, "bin"), { recursive: true, filter: (path) => path !== "bin/programs" });
  await cp("package.json", join(directory, "package.json"));
  process.env[programsVariable] = directory;
  return () => rm(directory, { recursive: true, force: true });
}
