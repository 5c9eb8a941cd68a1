/** Starts the services of a job as background processes. The executor stops them when the job ends. */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { publishedPorts, type Service } from "../service-definition.ts";
import { StepError } from "../step-error.ts";
import { scriptOf } from "../values/script.ts";
import type { Job } from "./job.ts";
import { findProgram, runProcess } from "./process.ts";
import { shortDirectory } from "./short-directory.ts";

const readyTimeoutMs = 120_000;

/** `docker run` does not stop a container when it is killed itself, so a shell removes the container. */
const containerScript = `trap 'docker rm -f "$0"' EXIT; trap exit TERM; docker logs -f "$0" & wait`;

/** Uses the Runtime's program for the image, or else Docker, or else a process that already listens on the service's port. */
export async function startService(job: Job, service: Service, signal: AbortSignal): Promise<void> {
  const { id, image, ports } = service;
  const health = service.health && scriptOf(service.health, "sh");
  const [port = ""] = ports.slice(0, 1).map((first) => first.split(":").at(-2));
  const program = `service-${basename(image).replace(/[:@].*/, "")}`;
  const directory = mkdtempSync(`${shortDirectory(job.directories) ?? job.directories.job}/service-`);
  const env = {
    ...job.inherited,
    ...service.env,
    ...health?.variables,
    SERVICE_IMAGE: image,
    SERVICE_PORT: port,
    TMPDIR: directory,
  };
  let output = "";
  const succeeds = async ([name = "", ...args]: readonly string[], limit = signal) => {
    const onOutput = (_: string, chunk: Buffer) => {
      output = `${output}${chunk}`.slice(-1024);
    };
    output = "";
    return (
      (await runProcess(name, args, {
        cwd: job.directories.workspace,
        env,
        signal: limit,
        ownGroup: true,
        onOutput,
      })) === 0
    );
  };
  const background = (name: string, args: readonly string[]): ChildProcess => {
    const log = openSync(`${directory}/log`, "a");
    const child = spawn(name, args, { env, stdio: ["ignore", log, log] }).on("error", () => {});
    closeSync(log);
    child.unref();
    return child;
  };

  job.state.services = { ...job.state.services, [id]: { ports: publishedPorts(service) } };
  let child: ChildProcess;
  let inside: string[] = [];
  const path = findProgram(program, job.inherited.PATH);
  if (path !== undefined) child = background(path, []);
  else if (await succeeds(["docker", "info"])) {
    const name = `krt-${basename(directory)}`;
    const variables = (values: object = {}) => Object.keys(values).flatMap((variable) => ["-e", variable]);
    const options = ["--name", name, ...ports.flatMap((one) => ["-p", one]), ...variables(service.env)];
    if (!(await succeeds(["docker", "run", "-d", "--rm", ...options, "--", image]))) {
      throw new StepError(`Docker cannot start the service ${id}: ${output.trim()}`);
    }
    child = background("/bin/sh", ["-c", containerScript, name]);
    inside = ["docker", "exec", ...variables(health?.variables), name];
  } else if (port !== "" && (await isListening(port))) {
    return job.warn(
      `The service ${id} was not started. The job uses the process that already listens on port ${port}.`,
    );
  } else {
    throw new StepError(
      `cannot run the service ${id} (${image}). Put a program named ${program} on the Runtime's PATH, or install Docker.`,
    );
  }

  const limit = AbortSignal.any([signal, AbortSignal.timeout(readyTimeoutMs)]);
  const isReady = async () =>
    (port === "" || (await isListening(port))) &&
    (!health || (await succeeds([...inside, "sh", "-c", health.source], limit)));
  while (!(await isReady())) {
    await sleep(200);
    const hasExited = child.exitCode !== null || child.signalCode !== null;
    if (!hasExited && !limit.aborted) continue;
    job.log(`${readFileSync(`${directory}/log`, "utf8").slice(-4096)}${output}`);
    throw new StepError(
      `the service ${id} ${hasExited ? "exited before it was ready" : "was not ready within 2 minutes"}`,
    );
  }
  job.log(`The service ${id} is ready.`);
}

function isListening(port: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(Number(port), "127.0.0.1", () => {
      socket.destroy();
      resolve(true);
    }).on("error", () => resolve(false));
  });
}
