/** Registers every scenario in `scenarios/` as a test of a client. */
import { randomBytes } from "node:crypto";
import { readdir } from "node:fs/promises";
import { afterAll, describe, test } from "vitest";
import type { Cluster, GatewayClient } from "#sdk/index.ts";
import { type Machine, runScript, type Sdk } from "./machine.ts";
import type { ConnectSettings } from "./protocol.ts";
import { Relay } from "./relay.ts";
import type { Feature, ScenarioContext } from "./scenario.ts";

const files = await readdir(new URL("scenarios", import.meta.url));
const features = await Promise.all(
  files
    .map((file) => file.replace(/\.ts$/, ""))
    .map(async (name) => [name, (await import(`./scenarios/${name}.ts`)) as Feature] as const),
);

/** Where a client runs, and how it reaches the cluster. */
export interface Target {
  readonly machine: Machine;
  readonly settings: ConnectSettings;
  readonly runtime: string;
  readonly admin: Cluster;
}

export interface ClientSuite {
  readonly sdk: Sdk;
  /** Completes the title, as in "with a kubeconfig". */
  readonly route: string;
  /** Runs only the session scenarios, with `isolation: Pod`. */
  readonly isIsolated?: boolean;
  /** Called in each test, and therefore after the `beforeAll` hooks. */
  target(): Target;
}

export function describeClient(suite: ClientSuite): void {
  const { sdk, route, isIsolated = false } = suite;
  describe(`${sdk} ${route}`, () => {
    // The driver starts with the first test, so that clients whose tests are filtered out cost nothing.
    let relay: Promise<Relay> | undefined;
    const start = async ({ machine }: Target) => new Relay(machine.spawn(await machine.driver(sdk)));
    afterAll(async () => (await relay)?.close());

    for (const [feature, { scenarios, sessionScenarios }] of features) {
      for (const [title, scenario] of Object.entries({ ...(!isIsolated && scenarios), ...sessionScenarios })) {
        // Starting several isolated Pods at once overloads a small machine.
        test(`${feature}: ${title}`, { concurrent: !isIsolated }, async () => {
          relay ??= start(suite.target());
          await using cleanup = new AsyncDisposableStack();
          await scenario(await contextOf(suite, await relay, cleanup));
        });
      }
    }
  });
}

const unique = (prefix: string) => `${prefix}-${randomBytes(4).toString("hex")}`;

async function contextOf(suite: ClientSuite, relay: Relay, cleanup: AsyncDisposableStack): Promise<ScenarioContext> {
  const { sdk, isIsolated = false } = suite;
  const { machine, settings, runtime, admin } = suite.target();
  const closeLater = <T extends { close(): Promise<unknown> }>(value: T) =>
    cleanup.adopt(value, async () => void (await value.close()));
  const connect = async () => closeLater(await relay.connect<GatewayClient>(settings));
  const client = await connect();
  const directory = `${machine.directory}/${unique("scenario")}`;
  return {
    client,
    connect,
    runtime,
    open: async (options) =>
      closeLater(await client.openSession({ runtime, ...(isIsolated && { isolation: "Pod" }), ...options })),
    isIsolated,
    unique,
    directory,
    shell: (script) => runScript(machine, `mkdir -p '${directory}'; cd '${directory}'\n${script}`),
    admin,
    usesGateway: settings.gateway !== undefined,
    specFields: (fields) => (sdk === "TypeScript" ? fields : { spec: fields }),
    canAbort: sdk !== "sync Python",
  };
}
