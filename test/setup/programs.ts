import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { programsVariable } from "../integration/support/entry.ts";

/**
 * Compiles the programs once for all test files. Compiled, krt, agents and executors start three times faster, and a
 * test cluster starts two of them per Pod.
 */
export default async function compilePrograms(): Promise<() => Promise<void>> {
  // Vitest calls this function once for each project.
  if (process.env[programsVariable]) return async () => {};
  const cache = resolve(".cache");
  await mkdir(cache, { recursive: true });
  // Build inside the checkout, so that packages that cannot be bundled still resolve.
  const directory = await mkdtemp(join(cache, "programs-"));
  await promisify(execFile)(process.execPath, [resolve("scripts/build/app.ts"), join(directory, "dist/app")]);
  // As in the package, the commands run the compiled code when there are no sources next to them.
  await cp("bin", join(directory, "bin"), { recursive: true, filter: (path) => path !== "bin/programs" });
  await cp("package.json", join(directory, "package.json"));
  process.env[programsVariable] = directory;
  return () => {
    delete process.env[programsVariable];
    return rm(directory, { recursive: true, force: true });
  };
}
