/** Makes the services of a job available. The executor stops the background processes when the job ends. */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import { basename, dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { servicePrefix } from "#api/runtimes/pod-layout.ts";
import { requestedUser } from "#api/workspaces/service-users.ts";
import { hostNameOf, type Service } from "../service-definition.ts";
import { StepError } from "../step-error.ts";
import { scriptOf } from "../values/script.ts";
import type { Job } from "./job.ts";
import { findProgram, runProcess } from "./process.ts";
import { isListening, ServiceLocks } from "./service-locks.ts";

const readyTimeoutMs = 120_000;

/** `docker run` does not stop a container when it is killed itself, so a shell removes the container. */
const containerScript = `trap 'docker rm -f "$0"' EXIT; trap exit TERM; docker logs -f "$0" & wait`;

const programOf = ({ image }: Service): string => `service-${basename(image).replace(/[:@].*/, "")}`;

/** Uses the Runtime's program for each image, or else Docker. */
export async function startServices(job: Job, services: readonly Service[], signal: AbortSignal): Promise<void> {
  const programs = new Map(services.map((service) => [service, findProgram(programOf(service), job.inherited.PATH)]));
  const options = { cwd: "/", env: job.inherited, signal, ownGroup: true, onOutput: () => {} };
  const hasDocker = [...programs.values()].includes(undefined) && (await runProcess("docker", ["info"], options)) === 0;
  const missing = hasDocker ? undefined : services.find((service) => programs.get(service) === undefined);
  if (missing !== undefined) {
    throw new StepError(
      `cannot run the service ${missing.id} (${missing.image}). Put a program named ${programOf(missing)} on the Runtime's PATH, or install Docker.`,
    );
  }

  const locks = new ServiceLocks(job, signal);
  try {
    // A program receives only its first port. It chooses any other port itself, and so does a program without ports.
    const fixed = (service: Service) =>
      service.ports.map(({ host, inner }, index) => host ?? (index > 0 && programs.get(service) ? inner : undefined));
    const portless = services.filter((service) => service.ports.length === 0 && programs.get(service));
    const ports = services.flatMap((service) => [...new Set(fixed(service))].flatMap((port) => port ?? []));
    await locks.waitFor(ports, portless.map(programOf));
    for (const service of services) {
      const hostPorts: string[] = [];
      for (const [index, { inner }] of service.ports.entries())
        hostPorts.push(fixed(service)[index] ?? (await locks.choosePort(service.id, inner)));
      await startService(job, service, { path: programs.get(service), hostPorts, locks }, signal);
    }
  } finally {
    locks.handOver();
  }
}

/** A program that forwards the connections to one local port to another. */
const forwarder = `const net = require("node:net");
const [from, to] = process.argv.slice(1).map(Number);
net.createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
  const server = net.connect({ port: to, host: "127.0.0.1", allowHalfOpen: true, noDelay: true });
  client.on("error", () => server.destroy()).pipe(server.on("error", () => client.destroy())).pipe(client);
}).listen(from);`;

/**
 * Waits for services that are containers of the Pod, and forwards the host ports that differ from the services' own
 * ports.
 */
export async function connectServices(job: Job, services: readonly Service[], signal: AbortSignal): Promise<void> {
  for (const service of services) {
    const { id, image, ports, user } = service;
    if (user !== "" && requestedUser(user, image) === undefined)
      job.warn(`The service ${id} ignores --user ${user}. Use a numeric UID or UID:GID other than root's.`);

    const limit = AbortSignal.any([signal, AbortSignal.timeout(readyTimeoutMs)]);
    const waitFor = async (port: string, problem: string) => {
      while (!(await isListening(port))) {
        if (limit.aborted) throw new StepError(`${problem} within 2 minutes`);

        await sleep(100);
      }
    };

    for (const [index, { inner, host = inner, protocol }] of ports.entries()) {
      const isTcp = ["", "/tcp"].includes(protocol);
      if (isTcp && index === 0) await waitFor(inner, `the service ${id} did not listen on port ${inner}`);
      if (host === inner) continue;
      if (!isTcp) throw new StepError(`services.${id}.ports: only TCP ports can be mapped. Use ${inner}${protocol}.`);

      spawn(job.node, ["-e", forwarder, host, inner], { cwd: "/", stdio: "ignore" }).unref();
      await waitFor(host, `port ${host} of the service ${id} could not be opened`);
    }

    publishPorts(
      job,
      service,
      ports.map(({ host, inner }) => host ?? inner),
    );
    if (hostNameOf(id) !== id.toLowerCase()) job.warn(`The service ${id} has the host name ${hostNameOf(id)}.`);

    const logs = `kubectl logs -n ${job.inherited.KRUNTIME_NAMESPACE} ${hostname()} -c ${servicePrefix}${hostNameOf(id)}`;
    job.log(`The service ${id} is ready. To read its log while the job runs: ${logs}`);
  }
}

function publishPorts(job: Job, { id, ports }: Service, hostPorts: readonly string[]): void {
  const published = Object.fromEntries(ports.map(({ inner }, index) => [inner, hostPorts[index] ?? inner]));
  job.state.services = { ...job.state.services, [id]: { ports: published } };
}

interface Placement {
  /** The Runtime's program. Without it, Docker runs the image. */
  readonly path: string | undefined;
  readonly hostPorts: readonly string[];
  readonly locks: ServiceLocks;
}

async function startService(job: Job, service: Service, placement: Placement, signal: AbortSignal): Promise<void> {
  const { id, image, ports } = service;
  const { path, hostPorts, locks } = placement;
  const health = service.health && scriptOf(service.health, "sh");
  const [port = ""] = hostPorts;
  // The parent of the job's TMPDIR is short enough for sockets, and is not saved with the job.
  const { TMPDIR } = job.inherited;
  const directory = mkdtempSync(`${TMPDIR === undefined ? job.directories.job : dirname(TMPDIR)}/service-`);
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
    // The service inherits the locks, so that the next job waits until the service has exited.
    const stdio = ["ignore" as const, log, log, ...locks.descriptors];
    const child = spawn(name, args, { cwd: job.directories.workspace, env, stdio }).on("error", () => {});
    closeSync(log);
    child.unref();
    return child;
  };

  publishPorts(job, service, hostPorts);
  let child: ChildProcess;
  let inside: string[] = [];
  if (path !== undefined) child = background(path, []);
  else {
    const name = `krt-${basename(directory)}`;
    const variables = (values: object = {}) => Object.keys(values).flatMap((variable) => ["-e", variable]);
    const published = ports.map(
      ({ address, inner, protocol }, index) => `${address}${hostPorts[index]}:${inner}${protocol}`,
    );
    const options = ["--name", name, ...published.flatMap((one) => ["-p", one]), ...variables(service.env)];
    if (service.user !== "") options.push(`--user=${service.user}`);
    if (!(await succeeds(["docker", "run", "-d", "--rm", ...options, "--", image]))) {
      throw new StepError(`Docker cannot start the service ${id}: ${output.trim()}`);
    }

    child = background("/bin/sh", ["-c", containerScript, name]);
    inside = ["docker", "exec", ...variables(health?.variables), name];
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
