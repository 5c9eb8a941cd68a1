import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { testJob, writeFiles } from "../testing/job.ts";

/** The programs run until the job's directory is deleted. The Docker client is replaced, so that no test reaches a real daemon. */
function jobWith(programs: Record<string, string>, value = "") {
  const env = { PATH: "" };
  const job = testJob({ env, contexts: { inputs: { value } } });
  writeFiles(`${job.root}/bin`, { docker: "#!/bin/sh\nexit 1", ...programs });
  env.PATH = `${job.root}/bin:${process.env.PATH}`;
  return job;
}

const keepRunning = 'while [ -d "$HOME" ]; do sleep 0.1; done';

test("the job waits for the health command, in which a value from outside stays data", async () => {
  const job = jobWith({ "service-db": `#!/bin/bash\nprintenv a.b > "$HOME/ready"; ${keepRunning}` }, "x; touch ran");
  const options = `--health-cmd "test -s $HOME/ready && echo \${{ inputs.value }} > seen" --health-interval 10s`;
  const services = {
    db: { image: "example.invalid/db:1", env: { "a.b": "${{ runner.os }}" }, options },
    none: { image: "" },
  };
  expect((await job.task({ phase: "setup", services })).code).toBe(0);
  expect(readFileSync(`${job.home}/ready`, "utf8")).toBe("Linux\n");
  expect(readFileSync(`${job.workspace}/seen`, "utf8")).toBe("x; touch ran\n");
  expect(existsSync(`${job.workspace}/ran`)).toBe(false);
});

test("a service that exits fails the job with its output", async () => {
  const job = jobWith({ "service-db": "#!/bin/sh\necho disk is full" });
  const { log } = await job.task({ phase: "setup", services: { db: { image: "db", options: "--health-cmd=false" } } });
  expect(log).toMatch(/disk is full\s+::error::the service db exited before it was ready/);
});

test("Docker runs a service for which the Runtime has no program", async () => {
  const job = jobWith({ docker: `#!/bin/sh\necho "$@" >> "$HOME/calls"; [ "$1" != logs ] || ${keepRunning}` });
  const services = { db: { image: "db:1", env: { PASSWORD: "hunter2" }, options: "--health-cmd 'ping db'" } };
  expect((await job.task({ phase: "setup", services })).code).toBe(0);
  const calls = readFileSync(`${job.home}/calls`, "utf8");
  expect(calls).toMatch(/^run -d --rm --name krt-\S+ -e PASSWORD -- db:1$/m);
  expect(calls).toMatch(/^exec krt-\S+ sh -c ping db$/m);
});

test("a service that nothing can run fails with advice", async () => {
  const { result } = await jobWith({}).task({ phase: "setup", services: { db: "db" } });
  expect(result.error).toContain("Put a program named service-db on the Runtime's PATH");
});
