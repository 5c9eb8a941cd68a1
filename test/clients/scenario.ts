/** The types for writing scenarios. A scenario is written once, and runs against every client. */
import type { Cluster, GatewayClient, OpenSessionOptions } from "#sdk/index.ts";
import type { Relayed } from "./relay.ts";

/** The methods that all clients have. */
export type Client = Relayed<Pick<GatewayClient, keyof GatewayClient & keyof Cluster>>;
export type Session = Awaited<ReturnType<Client["openSession"]>>;

/** Scenarios run concurrently in one namespace, so a scenario must not depend on what else exists there. */
export interface ScenarioContext {
  /** The client under test. It is closed after the scenario. */
  readonly client: Client;
  /** Connects a second client of the same kind. */
  connect(): Promise<Client>;
  /** The name of a Runtime that has bash, Python and an artifact store. */
  readonly runtime: string;
  /** Opens a session with `client`, and closes it after the scenario. This sets `runtime` and `isolation`. */
  open(options?: Partial<OpenSessionOptions>): Promise<Session>;
  /** Whether `open` uses `isolation: Pod`. */
  readonly isIsolated: boolean;
  /** Returns a name that no other scenario uses. */
  unique(prefix: string): string;
  /** A directory on the client's machine, which can be a Pod. It exists after the first call to `shell`. */
  readonly directory: string;
  /** Runs a bash script in `directory` on the client's machine, and returns its output. */
  shell(script: string): Promise<string>;
  /** An administrator's client in the test process, for preparing and inspecting objects. */
  readonly admin: Cluster;
  /** Whether the client uses only the gateway. */
  readonly usesGateway: boolean;
  /**
   * Whether the option `signal` works. The asynchronous Python client cancels its task, and the synchronous one cannot.
   */
  readonly canAbort: boolean;
  /** Python takes the other fields of a task's spec in `spec`, and TypeScript takes them directly. */
  specFields<T extends object>(fields: T): T | { readonly spec: T };
}

/** The scenarios of one feature, by title. */
export type Scenarios = Readonly<Record<string, (context: ScenarioContext) => Promise<void>>>;

/** The exports of a file in `scenarios/`. */
export interface Feature {
  readonly scenarios?: Scenarios;
  /** These scenarios also run with `isolation: Pod` on Kubernetes. */
  readonly sessionScenarios?: Scenarios;
}
