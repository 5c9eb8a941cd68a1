import { once } from "node:events";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { type TestJob, testJob, writeFiles } from "../testing/job.ts";
import type { Job } from "./job.ts";
import { ServiceLocks } from "./service-locks.ts";

/**
 * The programs run until the job's directory is deleted. The Docker client is replaced, so that no test reaches a real
 * daemon.
 */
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
  expect(readFileSync(`${job.workspace}/repository/repository/seen`, "utf8")).toBe("x; touch ran\n");
  expect(existsSync(`${job.workspace}/repository/repository/ran`)).toBe(false);
});

test("a service that exits fails the job with its output", async () => {
  const job = jobWith({ "service-full": "#!/bin/sh\necho disk is full" });
  const { log } = await job.task({
    phase: "setup",
    services: { db: { image: "full", options: "--health-cmd=false" } },
  });
  expect(log).toMatch(/disk is full\s+::error::the service db exited before it was ready/);
});

test("Docker runs a service for which the Runtime has no program", async () => {
  const job = jobWith({ docker: `#!/bin/sh\necho "$@" >> "$HOME/calls"; [ "$1" != logs ] || ${keepRunning}` });
  const services = { db: { image: "db:1", env: { PASSWORD: "hunter2" }, options: "-u db --health-cmd 'ping db'" } };
  expect((await job.task({ phase: "setup", services })).code).toBe(0);
  const calls = readFileSync(`${job.home}/calls`, "utf8");
  expect(calls).toMatch(/^run -d --rm --name krt-\S+ -e PASSWORD --user=db -- db:1$/m);
  expect(calls).toMatch(/^exec krt-\S+ sh -c ping db$/m);
});

test("a service that nothing can run fails with advice", async () => {
  const { result } = await jobWith({}).task({ phase: "setup", services: { db: "db" } });
  expect(result.error).toContain("Put a program named service-db on the Runtime's PATH");
});

/** A service that responds with its image. It exits with its job. */
const echo = `#!${process.execPath}
const { existsSync } = require("fs"), { HOME, SERVICE_IMAGE, SERVICE_PORT } = process.env;
const server = require("net").createServer((socket) => socket.on("error", () => {}).end(SERVICE_IMAGE));
server.listen(SERVICE_PORT);
setInterval(() => existsSync(HOME) || process.exit(), 50);`;

const echoJob = (): TestJob => jobWith({ "service-echo": echo });

const setUp = (job: TestJob, image: string, port: string) =>
  job.task({ phase: "setup", services: { db: { image, ports: [port] } } });
const queryService = async (job: TestJob, port: string) =>
  (await job.step({ run: `cat < /dev/tcp/127.0.0.1/\${{ job.services.db.ports[${port}] }}` })).log.trim();

async function otherProcess(): Promise<{ port: string; close(): void }> {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return { port: String((server.address() as AddressInfo).port), close: () => server.close() };
}

async function freePort(): Promise<string> {
  const { port, close } = await otherProcess();
  close();
  return port;
}

test("jobs that start a service on the same port at once each get their own service", async () => {
  const port = await freePort();
  const first = echoJob();
  const second = echoJob();
  const ends = await Promise.all([setUp(first, "echo:old", port), setUp(second, "echo:new", port)]);
  expect([await queryService(first, port), await queryService(second, port)]).toEqual(["echo:old", "echo:new"]);
  expect(ends.flatMap(({ result }) => result.warnings ?? [])).toEqual([
    expect.stringContaining(`Port ${port} is taken`),
  ]);
});

test("a job waits until the job that has its host port has ended", async () => {
  const port = await freePort();
  const first = echoJob();
  const second = echoJob();
  await setUp(first, "echo:old", `${port}:80`);
  const waiting = setUp(second, "echo:new", `${port}:80`);
  expect(await queryService(first, "80")).toBe("echo:old");
  rmSync(first.home, { recursive: true });
  expect((await waiting).log).toContain(`Waiting for another job that uses port ${port}`);
  expect(await queryService(second, "80")).toBe("echo:new");
}, 30_000);

test("a job stops waiting only when the other job runs no step, because it might occupy the slot for that step", async () => {
  const port = await freePort();
  const first = echoJob();
  await setUp(first, "echo", `${port}:80`);
  const step = first.step({ run: "touch ~/started; until [ -e ~/end ]; do sleep 0.05; done" });
  await expect.poll(() => existsSync(`${first.home}/started`), { timeout: 10_000 }).toBe(true);
  const wait = (signal: AbortSignal) =>
    new ServiceLocks({ log() {} } as unknown as Job, signal).waitFor([port], [], 250);
  await expect(wait(AbortSignal.timeout(600))).rejects.toThrow("aborted");
  writeFiles(first.home, { end: "" });
  await step;
  await expect(wait(new AbortController().signal)).rejects.toThrow(
    `another job uses port ${port}, and has not run a step`,
  );
}, 30_000);

test("a process that already listens is never used as the service", async () => {
  const { port } = await otherProcess();
  for (const ports of [port, `${port}:80`])
    expect((await setUp(jobWith({}), "echo", ports)).result.error).toContain("cannot run the service db");

  expect((await setUp(echoJob(), "echo", `${port}:80`)).result.error).toContain("is not a service of this job");
  const job = echoJob();
  await setUp(job, "echo", port);
  expect(await queryService(job, port)).toBe("echo");
});

test.each(["0", "70000", "70000:80", "a:b"])("the port %s is rejected", async (port) => {
  expect((await setUp(jobWith({}), "echo", port)).result.error).toContain(`services.db.ports: "${port}" is not a port`);
});
