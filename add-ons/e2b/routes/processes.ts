/**
 * envd's process service. Each process is a background command of the session, which the SDKs identify by its process
 * ID.
 */

import { Type } from "@sinclair/typebox";
import { podPaths } from "#api/runtimes/pod-layout.ts";
import type { Infer } from "#api/schema/contract.ts";
import { Enum } from "#api/schema/kind.ts";
import type { SessionOperation, SessionResult } from "#api/sessions/api.ts";
import type { ProcessInfo } from "#api/sessions/processes.ts";
import type { RemoteOperation } from "#sdk/sessions/remote-operation.ts";
import { helperIdPrefix } from "./command-files.ts";
import { readMessages, readOnlyMessage, sendStream } from "./connect-protocol.ts";
import type { SandboxSession } from "./connections.ts";
import { httpError } from "./errors.ts";
import { type Sandbox, Variables } from "./sandbox.ts";
import { absolutePath, type SandboxCall, type SandboxRoutes } from "./sandbox-call.ts";

const Terminal = Type.Object({ size: Type.Object({ cols: Type.Integer(), rows: Type.Integer() }) });
const Input = Type.Object({ stdin: Type.Optional(Type.String()), pty: Type.Optional(Type.String()) });
const selector = { process: Type.Object({ pid: Type.Integer() }) };

const StartRequest = Type.Object({
  process: Type.Object({
    cmd: Type.String(),
    args: Type.Optional(Type.Array(Type.String())),
    envs: Type.Optional(Variables),
    cwd: Type.Optional(Type.String()),
  }),
  pty: Type.Optional(Terminal),
  stdin: Type.Optional(Type.Boolean()),
});
const SelectRequest = Type.Object(selector);
const UpdateRequest = Type.Object({ ...selector, pty: Terminal });
const InputRequest = Type.Object({ ...selector, input: Input });
const SignalRequest = Type.Object({ ...selector, signal: Enum(["SIGNAL_SIGTERM", "SIGNAL_SIGKILL"]) });
const StreamInputRequest = Type.Object({
  start: Type.Optional(SelectRequest),
  data: Type.Optional(Type.Object({ input: Input })),
});

/** Base64 characters per operation. This is a multiple of 4, and well below the size limit of a message. */
const inputCharacters = 512 * 1024;
const maxTimeoutMs = 2 ** 31 - 1;
const keepalive = { event: { keepalive: {} } };

export const processRoutes: SandboxRoutes = {
  async "POST /process.Process/Start"({ exchange, session, random }) {
    const request = await readOnlyMessage(exchange, StartRequest);
    const command = session.follow(
      random.uuid(),
      commandOf(session, request, Number(exchange.header("connect-timeout-ms"))),
    );
    await sendStream(exchange, streamEvents(command, request.pty !== undefined), keepalive);
  },
  async "POST /process.Process/Connect"({ exchange, session }) {
    const { id, pid, terminal } = await findProcess(session, await readOnlyMessage(exchange, SelectRequest));
    await sendStream(exchange, streamEvents(session.follow(id), terminal, pid), keepalive);
  },
  async "POST /process.Process/List"({ exchange, session }) {
    const processes = (await listProcesses(session)).map(({ pid, command }) => ({ pid, config: configOf(command) }));
    exchange.send(200, { processes });
  },
  async "POST /process.Process/SendSignal"({ exchange, session }) {
    const request = await exchange.readJson(SignalRequest);
    const { id } = await findProcess(session, request);
    await session.begin({ signal: { id, name: request.signal === "SIGNAL_SIGKILL" ? "SIGKILL" : "SIGTERM" } }).result;
    exchange.send(200, {});
  },
  async "POST /process.Process/SendInput"({ exchange, session }) {
    const request = await exchange.readJson(InputRequest);
    await write(session, await findProcess(session, request), request.input);
    exchange.send(200, {});
  },
  async "POST /process.Process/StreamInput"({ exchange, session }) {
    let target: ProcessInfo | undefined;
    for await (const { start, data } of readMessages(exchange, StreamInputRequest)) {
      if (start !== undefined) target = await findProcess(session, start);
      if (target === undefined) throw httpError(400, "the first message must select a process");
      if (data !== undefined) await write(session, target, data.input);
    }

    await sendStream(exchange, [{}]);
  },
  async "POST /process.Process/CloseStdin"(call) {
    await control(call, await call.exchange.readJson(SelectRequest), { end: true });
  },
  async "POST /process.Process/Update"(call) {
    const request = await call.exchange.readJson(UpdateRequest);
    await control(call, request, { terminal: sizeOf(request.pty) });
  },
};

const sizeOf = ({ size }: Infer<typeof Terminal>) => ({ columns: size.cols, rows: size.rows });

/** @param timeoutMs as in E2B, the deadline of the request also ends the process */
function commandOf(
  session: SandboxSession,
  { process, pty, stdin = true }: Infer<typeof StartRequest>,
  timeoutMs: number,
): SessionOperation["command"] {
  const directory = absolutePath(process.cwd);
  rejectSharedWorkspace(session.sandbox, directory);
  return {
    argv: [process.cmd, ...(process.args ?? [])],
    directory,
    env: { ...session.envs(), PWD: directory, ...process.envs },
    background: true,
    input: stdin || pty !== undefined,
    ...(pty && { terminal: sizeOf(pty) }),
    ...(timeoutMs > 0 && { timeoutMs: Math.min(timeoutMs, maxTimeoutMs) }),
  };
}

/**
 * With its defaults, the OpenAI Agents SDK works in /workspace and empties it. Without an isolated Pod, that would
 * delete the files of other Runs, or of a local cluster's machine.
 */
function rejectSharedWorkspace({ run }: Sandbox, directory: string): void {
  // The agents of a local cluster listen on Unix sockets, and their Pods have no mounts.
  const hasOwnMounts = run.spec.isolation === "Pod" && run.status?.endpoint?.protocol === "HTTPS";
  if (directory !== podPaths.workspace || hasOwnMounts) return;
  throw httpError(
    400,
    `cwd: ${directory} does not belong to this sandbox, because it has no isolated Pod on Kubernetes; use another directory, or a cluster with gateway.e2b.isolation: Pod`,
  );
}

/** The session reports the arguments as one string. The SDKs pass a command to a shell as the argument after `-c`. */
function configOf(command: string): { cmd: string; args: string[] } {
  const [, words = command, script] = /^(.*? -c) (.*)$/s.exec(command) ?? [];
  const [cmd = "", ...args] = words.split(" ");
  return { cmd, args: script === undefined ? args : [...args, script] };
}

/** @param pid the process ID of a command that is already running */
async function* streamEvents(command: RemoteOperation, isTerminal: boolean, pid?: number): AsyncGenerator<object> {
  if (pid === undefined && !(await command.started)) {
    throw httpError(400, `could not start the command: ${(await command.result).message}`);
  }

  yield { event: { start: { pid: pid ?? command.pid } } };
  for await (const { stream, data } of command.output()) {
    yield { event: { data: { [isTerminal ? "pty" : stream]: Buffer.from(data).toString("base64") } } };
  }

  yield { event: { end: endOf(await command.result) } };
}

/** As in envd, a process that a signal ended has the exit code -1. */
function endOf({ exitCode = 0, signal, message }: SessionResult): object {
  const status = signal === undefined ? `exit status ${exitCode}` : `signal: ${signal}`;
  const error = exitCode === 0 ? undefined : [status, message].filter(Boolean).join(": ");
  return { exitCode: signal === undefined ? exitCode : -1, exited: signal === undefined, status, error };
}

async function listProcesses(session: SandboxSession): Promise<ProcessInfo[]> {
  const { processes = [] } = await session.begin({ listProcesses: {} }).result;
  return processes.filter(({ id }) => !id.startsWith(helperIdPrefix));
}

/** @throws StatusError 404 */
async function findProcess(session: SandboxSession, { process }: Infer<typeof SelectRequest>): Promise<ProcessInfo> {
  const found = (await listProcesses(session)).find(({ pid }) => pid === process.pid);
  if (found === undefined) throw httpError(404, `process with pid ${process.pid} not found`);
  return found;
}

async function write(session: SandboxSession, { id }: ProcessInfo, { stdin, pty }: Infer<typeof Input>): Promise<void> {
  const data = stdin ?? pty ?? "";
  for (let at = 0; at < data.length; at += inputCharacters) {
    await session.begin({ sendInput: { id, data: data.slice(at, at + inputCharacters) } }).result;
  }
}

async function control(
  { exchange, session }: SandboxCall,
  request: Infer<typeof SelectRequest>,
  change: Omit<NonNullable<SessionOperation["sendInput"]>, "id">,
): Promise<void> {
  const { id } = await findProcess(session, request);
  await session.begin({ sendInput: { id, ...change } }).result;
  exchange.send(200, {});
}
