import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { programsVariable } from "../integration/support/entry.ts";

/**
 * Arranges the compiled programs like an installed package, and returns its directory.
 * @param built an up-to-date `dist/app`, which saves compiling the programs again
 */
async function installPrograms(built?: string): Promise<string> {
  // Stay inside the checkout, so that packages that cannot be bundled still resolve.
  const cache = resolve(".cache");
  await mkdir(cache, { recursive: true });
  const directory = await mkdtemp(join(cache, "programs-"));

  const app = join(directory, "dist/app");
  if (built === undefined) await promisify(execFile)(process.execPath, [resolve("scripts/build/app.ts"), app]);
  else await cp(built, app, { recursive: true });

  // As in the package, the commands run the compiled code when there are no sources next to them.
  await cp("bin", join(directory, "bin"), { recursive: true, filter: (path) => path !== "bin/programs" });
  await cp("package.json", join(directory, "package.json"));
  return directory;
}

/**
 * Compiles the programs once for all test files. Compiled, krt, agents and executors start three times faster, and a
 * test cluster starts two of them per Pod.
 */
export default async function compilePrograms(): Promise<() => Promise<void>> {
  // Vitest calls this function once for each project, and `.ci/run` provides the programs for all of its suites.
  if (process.env[programsVariable]) return async () => {};

  const directory = await installPrograms();
  process.env[programsVariable] = directory;
  return () => {
    delete process.env[programsVariable];
    return rm(directory, { recursive: true, force: true });
  };
}

if (import.meta.main) console.log(await installPrograms(process.argv[2]));
