import { PassThrough } from "node:stream";
import {
  type ClientMessage,
  decodeMessage,
  encodeMessage,
  type ServerMessage,
  type SessionOperation,
} from "#api/sessions/api.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { SimulatedExecutor } from "#runtime/testing/simulated-executor.ts";
import type { SimulatedProgram } from "#runtime/testing/simulated-program.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { Session } from "../agent/session.ts";

/** Creates a command that runs a simulated program. */
export const commandOf = (program: SimulatedProgram, more: SessionOperation["command"] = {}): SessionOperation => ({
  command: { shell: JSON.stringify(program), ...more },
});

/**
 * The executor and the files of a Pod in virtual time. They outlive the sessions that use them, just as they outlive an
 * agent.
 */
export class SessionFixture {
  readonly clock = new VirtualClock();
  readonly files = new MemoryFiles({ root: "/w", now: () => 0 });
  readonly started: ExecuteRequest[] = [];
  readonly executor = new SimulatedExecutor({
    clock: this.clock,
    random: seededRandom(1),
    program: (request) => {
      this.started.push(request);
      return JSON.parse(request.args.at(-1) ?? "");
    },
  });

  /** Creates a session that runs one command at a time, for up to a minute, and can queue one more. */
  create(changed = () => {}, previousIds?: readonly string[]): Session {
    const { clock, executor, files } = this;
    const base = { runUid: "u", attempt: 1, bootId: executor.bootId, workingDir: "/w", args: [], env: { OF: "run" } };
    const limits = { parallelism: 1, queueSize: 1, timeoutMs: 60_000, terminalTimeoutMs: undefined };
    const snapshot = () => Promise.reject(new Error("there is no artifact store"));
    return new Session({
      clock,
      executor,
      files,
      base,
      logger: silentLogger,
      changed,
      mask: String,
      snapshot,
      previousCommands: previousIds && (async () => previousIds),
      ...limits,
    });
  }

  async open(): Promise<Session> {
    const session = this.create();
    await session.open();
    return session;
  }

  /** Connects a client. Sending a message resolves with the last message received so far. */
  connect(session: Pick<Session, "connect">) {
    const line = new PassThrough({ objectMode: true });
    const received: (ServerMessage & { readonly text: string })[] = [];
    const closes: unknown[] = [];
    const served = session.connect({
      protocol: "",
      messages: () => line,
      async send(bytes) {
        const { message, data } = decodeMessage<ServerMessage>(Buffer.from(bytes));
        received.push({ ...message, text: data.toString() });
      },
      close: (code) => void closes.push(code),
    });
    const sendMessage = async (message: ClientMessage | string, text = "") => {
      line.write(typeof message === "string" ? Buffer.from(message) : encodeMessage(message, Buffer.from(text)));
      await this.clock.elapse(0);
      return received.at(-1);
    };

    return {
      closes,
      sendMessage,
      send: (id: string, operation: SessionOperation) => sendMessage({ type: "send", id, operation }),
      of: (id: string) => received.filter((one) => "id" in one && one.id === id),
      leave() {
        line.end();
        return served;
      },
    };
  }
}
