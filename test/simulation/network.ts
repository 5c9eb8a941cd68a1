import type { KubeObject, ObjectMeta } from "#api/meta.ts";
import type { ApiServer, FaultRequest, WatchEventFault, WatchInfo } from "#apiserver/index.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { type Clock, sleep } from "#kube/ports.ts";
import { type ApiRequest, type Transport, TransportError } from "#kube/transport.ts";
import type { Faults } from "./faults.ts";
import type { Life } from "./life.ts";

/** How the line to a process is broken: requests fail at once, or nobody answers. */
interface Cut {
  readonly until: number;
  readonly refuses: boolean;
}

/** Deadline of a call that names none (`kube/call-limit.ts`). */
const defaultTimeoutMs = 30_000;

/** The lines between the processes and the API server, which can be slow or cut. */
export class Network {
  readonly #api: ApiServer;
  readonly #clock: Clock;
  readonly #faults: Faults;
  readonly #cuts = new Map<string, Cut>();
  /** Who has sent the writes that the API server commits late, by the name of the object and that time. */
  readonly #late = new Map<string, string>();
  readonly #dead = new Set<string>();
  readonly #statusWrites = new Set<string>();
  /** What processes of each kind have asked of the API server, as rights: `controllers patch runs.kruntimes.io/status`. */
  readonly asked = new Set<string>();

  constructor(api: ApiServer, clock: Clock, faults: Faults) {
    this.#api = api;
    this.#clock = clock;
    this.#faults = faults;
    api.faults.onRequest = (request) => {
      this.#note(request);
      const fault = faults.onRequest(request);
      if (fault?.kind === "delay")
        this.#late.set(`${request.name} ${clock.monotonic() + fault.ms}`, request.user?.username ?? "");
      return fault;
    };
    api.faults.onWatchEvent = (watch, event) => this.#onWatchEvent(watch, event.type);
  }

  #note({ user, verb, resource, subresource }: FaultRequest): void {
    const [kind = ""] = (user?.username ?? "").split(/[ #]/);
    this.asked.add(`${kind} ${verb} ${resource}${subresource === undefined ? "" : `/${subresource}`}`);
  }

  /** Cuts the line of a process, or (without a name) of all, for so long. */
  cut(ms: number, refuses: boolean, process = ""): void {
    this.#cuts.set(process, { until: this.#clock.monotonic() + ms, refuses });
  }

  /** Whether what is committed to the object at this moment was sent long ago, by a process that has died since. */
  isPosthumous(name: string): boolean {
    return this.#dead.has(this.#late.get(`${name} ${this.#clock.monotonic()}`) ?? "");
  }

  /** Whether a process of this kind has sent a status write that is based on this version of the object. */
  hasSentStatus(kind: string, metadata: ObjectMeta): boolean {
    return this.#statusWrites.has(writeKey(kind, metadata));
  }

  /** All lines work again. */
  restore(): void {
    this.#cuts.clear();
  }

  /** The transport of a process. Everything that is on its way to the server when the process ends is lost. */
  connect(life: Life): Transport {
    const transport = memoryTransport(this.#api.as({ username: life.name }), this.#clock);
    life.onEnd(() => {
      this.#dead.add(life.name);
      void transport.close();
    });
    return {
      request: <T>(request: ApiRequest) =>
        life.call(`api.${request.method}`, async () => {
          if (request.method !== "GET" && request.path.endsWith("/status")) {
            this.#statusWrites.add(writeKey(life.kind, (request.body as Partial<KubeObject>).metadata));
          }
          await this.#travel(life, request);
          const answer = await transport.request<T>(request);
          await this.#pause(life);
          return answer;
        }),
      stream: <T>(request: ApiRequest) =>
        life.call("api.WATCH", async () => {
          await this.#travel(life, request);
          return guarded(life, await transport.stream<T>(request));
        }),
      close: () => transport.close(),
    };
  }

  async #travel(life: Life, request: ApiRequest): Promise<void> {
    await this.#pause(life);
    const cut = this.#cutOf(life.name);
    if (cut !== undefined) {
      if (!cut.refuses) await sleep(life.clock, request.timeoutMs ?? defaultTimeoutMs, request.signal);
      throw new TransportError(`${request.method} ${request.path}: no connection`);
    }
    if (request.signal?.aborted) throw new TransportError(`${request.method} ${request.path}: aborted`);
  }

  async #pause(life: Life): Promise<void> {
    const ms = this.#faults.requestLatency();
    if (ms > 0) await sleep(life.clock, ms);
  }

  /** What was sent into a cut line arrives when it is mended. */
  #onWatchEvent(watch: WatchInfo, type: string): WatchEventFault | undefined {
    const fault = this.#faults.onWatchEvent(watch, type);
    const cut = this.#cutOf(watch.user?.username ?? "");
    if (watch.user === undefined || cut === undefined || fault?.drop || fault?.disconnect) return fault;
    if (cut.refuses) return { disconnect: true };
    return { ...fault, delayMs: (fault?.delayMs ?? 0) + cut.until - this.#clock.monotonic() };
  }

  #cutOf(process: string): Cut | undefined {
    const now = this.#clock.monotonic();
    return [this.#cuts.get(process), this.#cuts.get("")].find((cut) => cut !== undefined && cut.until > now);
  }
}

const writeKey = (kind: string, metadata: ObjectMeta | undefined): string =>
  `${kind} ${metadata?.uid} ${metadata?.resourceVersion}`;

/** Events reach a process only while it lives. */
function guarded<T>(life: Life, source: AsyncIterable<T>): AsyncIterableIterator<T> {
  const iterator = source[Symbol.asyncIterator]();
  return {
    next: () => life.call("api.event", () => iterator.next()),
    return: async () => iterator.return?.() ?? { done: true, value: undefined },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
