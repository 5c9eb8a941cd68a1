/** What the handlers of requests to a sandbox share. */
import { posix } from "node:path";
import type { SessionFile } from "#api/sessions/api.ts";
import type { Clock, Random } from "#system/ports.ts";
import { isInside } from "#util/paths.ts";
import type { SandboxSession } from "./connections.ts";
import type { Exchange } from "./exchange.ts";
import { homeDirectory } from "./sandbox.ts";

/** One authorized request to a running sandbox. */
export interface SandboxCall {
  readonly exchange: Exchange;
  readonly session: SandboxSession;
  readonly clock: Clock;
  readonly random: Random;
}

/** Handlers by method and path. */
export type SandboxRoutes = Readonly<Record<string, (call: SandboxCall) => Promise<void>>>;

/** Paths are absolute. A missing file is an OperationFailedError with the reason `NotFound`. */
export interface SandboxFiles {
  stat(path: string, followLinks?: boolean): Promise<SessionFile>;
  list(path: string): Promise<SessionFile[]>;
  /** Calls `onData` with each piece of the file. */
  read(path: string, onData: (data: Uint8Array) => Promise<void>): Promise<void>;
  /** Creates missing directories. */
  write(path: string, content: AsyncIterable<Uint8Array>): Promise<void>;
  makeDirectory(path: string): Promise<void>;
  remove(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
}

/** An estimate of the memory that one entry of a listing takes until it is sent. */
export const entryBytes = 1024;

/** Resolves a path as envd does. */
export const absolutePath = (path = ""): string => posix.resolve(homeDirectory, path.replace(/^~(?=\/|$)/, "."));

/** Whether the session itself accepts an absolute path. */
export const isInHome = (path: string): boolean => isInside({ path, directory: homeDirectory });
