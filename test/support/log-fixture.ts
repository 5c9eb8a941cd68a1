import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { LogItem } from "#api/logs/api.ts";
import { itemsIn, type LogGroup } from "#api/logs/api.ts";
import { encodeRecord, type LogRecord } from "#api/logs/record.ts";
import { createClient } from "#clients/client.ts";
import {
  type AgentLogs,
  type KeptLogs,
  LogUnavailableError,
  PodGoneError,
  type Runs,
} from "#extension-api/logs/ports.ts";
import { parseLogQuery } from "#extension-api/logs/query.ts";
import {
  createLogService,
  defaultLimits,
  type LogService,
  type LogServiceLimits,
} from "#extension-api/logs/service.ts";
import { type PodLogs, podLogs } from "#extension-api/pod-logs/pod-logs.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { AgentFileLog } from "#local/logs/agent-file-log.ts";
import type { LogFile } from "#local/logs/line-file.ts";
import { systemClock } from "#system/adapters.ts";
import type { Clock } from "#system/ports.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { timestamp } from "#util/time.ts";
import { StoredLog } from "./stored-log.ts";
import { podServer } from "./stored-pods.ts";

export const namespace = "default";

/** Where agent logs come from: a local cluster's files, or a real cluster's API server. */
export const logFixtureKinds = ["file", "pods/log"] as const;
export type LogFixtureKind = (typeof logFixtureKinds)[number];

/** Returns a clock that runs 100 times faster, so that short waits do not slow down tests. */
function acceleratedClock(): Clock {
  const startedAt = performance.now();
  const elapsed = () => (performance.now() - startedAt) * 100;
  return {
    now: () => 1_767_225_600_000 + elapsed(),
    monotonic: elapsed,
    after: (ms, fn) => systemClock.after(ms / 100, fn),
  };
}

/** Output of one agent, in memory. */
export class MemoryPod {
  readonly uid: string;
  /** The same output as its node stores it. */
  readonly stored: StoredLog;
  readonly listeners = new Set<() => void>();
  #files = 0;
  #parts: Buffer[] = [];

  constructor(uid: string, startMs: number) {
    this.uid = uid;
    this.stored = new StoredLog(startMs);
  }

  /** Files and streams that readers have open. */
  get open(): number {
    return this.#files + this.stored.open;
  }

  get bytes(): Buffer {
    if (this.#parts.length > 1) this.#parts = [Buffer.concat(this.#parts)];
    return this.#parts[0] ?? Buffer.alloc(0);
  }

  /** Appends agent output. `text` must include its line endings. */
  print(text: string | Uint8Array): void {
    this.#parts.push(Buffer.from(text as string));
    this.stored.print(Buffer.from(text as string));
    for (const listener of [...this.listeners]) listener();
  }

  /** Removes the oldest bytes, as rotation does. */
  replace(text: string): void {
    this.#parts = [Buffer.from(text)];
    this.stored.rotate();
    this.stored.print(Buffer.from(text));
  }

  file(): LogFile {
    this.#files++;
    return {
      start: () => 0,
      size: () => this.bytes.length,
      read: async (from, to) => this.bytes.subarray(from, to),
      close: () => {
        this.#files--;
      },
    };
  }
}

/** In-memory Runs and agent logs, with the real service and the real log readers. */
export class LogFixture {
  readonly clock: Clock;
  readonly pods = new Map<string, MemoryPod>();
  readonly service: LogService;
  readonly podLogs: PodLogs;
  /** While set, logs cannot be opened. */
  unavailable = false;
  /** The number of registered Run observers. */
  observers = 0;
  readonly #runs = new Map<string, Run>();
  readonly #observers = new Map<string, Set<(run: Run | undefined) => void>>();

  constructor(kind: LogFixtureKind = "file", limits: LogServiceLimits = defaultLimits, kept?: KeptLogs) {
    this.clock = kind === "file" ? new VirtualClock() : acceleratedClock();
    const runs: Runs = {
      get: async (_, name) => {
        const run = this.#runs.get(name);
        if (run === undefined) throw new StatusError(failure(404, "NotFound", `runs.kruntimes.io "${name}" not found`));
        return structuredClone(run);
      },
      observe: (_, name, onChange) => {
        const observers = this.#observers.get(name) ?? new Set();
        this.#observers.set(name, observers);
        observers.add(onChange);
        this.observers++;
        onChange(this.#runs.get(name));
        return () => {
          if (observers.delete(onChange)) this.observers--;
        };
      },
    };
    const files: AgentLogs = {
      open: async ({ name, uid }) => {
        if (this.unavailable) throw new LogUnavailableError("the node does not answer");

        const pod = this.pods.get(name);
        if (pod === undefined || (uid !== undefined && uid !== pod.uid)) throw new PodGoneError(name);

        const files = { open: () => pod.file(), pipesDrained: async () => {} };
        const onGrowth = (fn: () => void) => {
          pod.listeners.add(fn);
          return () => pod.listeners.delete(fn);
        };

        return new AgentFileLog(pod.uid, { path: name, files, onGrowth });
      },
    };
    const ports = { clock: this.clock, random: seededRandom(1), logger: silentLogger };
    this.podLogs = podLogs({ client: createClient(podServer(this.pods, this)), ...ports });
    const logs = kind === "file" ? files : this.podLogs;
    this.service = createLogService({ runs, logs, clock: this.clock, ...(kept && { kept }) }, limits);
  }

  /** Returns the Pod with this name. Its UID is derived from the name. */
  pod(name: string): MemoryPod {
    const pod = this.pods.get(name) ?? new MemoryPod(`uid-of-${name}`, this.clock.now());
    this.pods.set(name, pod);
    return pod;
  }

  /** Creates a Run or replaces its status. */
  run(name: string, status: RunStatus = { phase: "Pending" }, uid = `run-${name}`): void {
    const creationTimestamp = timestamp(this.clock.now());
    const run = { metadata: { name, namespace, uid, creationTimestamp }, spec: { runtime: "bash" }, status };
    this.#runs.set(name, run);
    for (const observer of [...(this.#observers.get(name) ?? [])]) observer(structuredClone(run));
  }

  /** Builds the status of a Run that is on a Pod. */
  on(pod: string, more: Partial<RunStatus> = {}): RunStatus {
    return { phase: "Running", attempt: 1, assignedPod: pod, assignedPodUID: this.pod(pod).uid, ...more };
  }

  /** Deletes a Pod and its log. */
  deletePod(name: string): void {
    this.pods.get(name)?.stored.end();
    this.pods.delete(name);
  }

  deleteRun(name: string): void {
    this.#runs.delete(name);
    for (const observer of [...(this.#observers.get(name) ?? [])]) observer(undefined);
  }

  /** Formats one record as a line. */
  line(run: string, seq: number, message: string, more: Partial<LogRecord> = {}): string {
    const time = timestamp(this.clock.now());
    return encodeRecord({ run: `run-${run}`, attempt: 1, seq, time, stream: "stdout", message, ...more });
  }

  snapshot(name: string, query: Record<string, string> = {}) {
    return this.service.snapshot({
      namespace,
      name,
      query: parseLogQuery(query),
      signal: new AbortController().signal,
    });
  }

  async follow(name: string, query: Record<string, string> = {}, accept?: string): Promise<Followed> {
    const abortController = new AbortController();
    const parsedQuery = parseLogQuery({ follow: "true", ...query }, accept);
    return new Followed(
      await this.service.follow({ namespace, name, query: parsedQuery, signal: abortController.signal }),
      abortController,
    );
  }
}

/** A log stream that a client is reading. */
export class Followed {
  readonly #batches: AsyncIterator<readonly string[]>;
  readonly #abortController: AbortController;
  #items: readonly LogItem[] = [];
  /** The number of lines received. A group counts as one. */
  lines = 0;

  constructor(batches: AsyncIterable<readonly string[]>, abortController: AbortController) {
    this.#batches = batches[Symbol.asyncIterator]();
    this.#abortController = abortController;
  }

  /** The next item; undefined at the end. */
  async next() {
    if (this.#items.length === 0) {
      const { done, value } = await this.#batches.next();
      if (done) return undefined;

      const lines = value.map((line) => JSON.parse(line) as LogItem | LogGroup);
      this.#items = lines.flatMap((line) => ("messages" in line ? itemsIn(line) : [line]));
      this.lines += lines.length;
    }

    const [first, ...others] = this.#items;
    this.#items = others;
    return first;
  }

  /** Reads the rest of the stream. */
  async rest() {
    const items = [];
    for (let item = await this.next(); item !== undefined; item = await this.next()) items.push(item);
    return items;
  }

  /** Disconnects, like a caller whose connection closes. */
  async leave(): Promise<void> {
    this.#abortController.abort();
    await this.#batches.return?.();
  }
}
