import { execFileSync } from "node:child_process";
import { realpathSync, symlinkSync } from "node:fs";
import { expect, test } from "vitest";
import { testJob, writeFiles } from "../testing/job.ts";
import { nodeCommand, nodeLauncher, withGlobalPackages } from "./toolchains.ts";

function directories() {
  const { root, home, workspace } = testJob();
  return { root, home, workspace, job: home, temp: home, toolCache: home };
}

test("an action can start process.execPath when Node.js runs through the injected loader", () => {
  const job = directories();
  writeFiles(job.root, { "lib/ld.so": '#!/bin/sh\nshift 2; exec "$@"' });
  symlinkSync(process.execPath, `${job.root}/node`);
  const node = nodeLauncher(job, `${job.root}/lib/ld.so`);
  expect(execFileSync(node, ["-p", "process.execPath"], { encoding: "utf8" })).toBe(`${node}\n`);
});

test("an input with a hyphen reaches an action and its child processes through the injected loader", () => {
  const job = directories();
  writeFiles(job.root, { "lib/ld.so": '#!/bin/bash -p\nshift 2; exec "$@"', "startup.sh": "echo unwanted" });
  symlinkSync(process.execPath, `${job.root}/node`);
  const loader = `${job.root}/lib/ld.so`;
  const env = { "INPUT_NINJA-VERSION": "1.9", BASH_ENV: `${job.root}/startup.sh` };
  for (const [program, ...args] of [[nodeLauncher(job, loader)] as const, nodeCommand(job, loader)]) {
    const output = execFileSync(program, [...args, "-p", 'process.env["INPUT_NINJA-VERSION"]'], { env });
    expect(String(output)).toBe("1.9\n");
  }
});

test("global packages and corepack's shims precede the Node.js installation that they belong to", () => {
  const job = directories();
  writeFiles(job.root, { "bin/node": "#!/bin/sh", "bin/corepack": "#!/bin/sh" });
  const path = withGlobalPackages(job, `/first:${job.root}/bin:/last`);
  expect(path.split(":")).toEqual(["/first", `${job.job}/npm/bin`, `${job.job}/corepack`, `${job.root}/bin`, "/last"]);
  expect(withGlobalPackages(job, path)).toBe(path);
  expect(realpathSync(`${job.job}/corepack/corepack`)).toBe(`${job.root}/bin/corepack`);
});
