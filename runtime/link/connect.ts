import { systemClock } from "#system/clock.ts";
import { socketChannel } from "./channel.ts";
import { RemoteExecutor } from "./remote-executor.ts";

/** Returns a client of the executor on this socket. It connects at its first call. */
export const connectExecutor = (socketPath: string): RemoteExecutor =>
  new RemoteExecutor(socketChannel(socketPath, systemClock));
