/**
 * `npm run bench:e2b` measures what the E2B-compatible API adds to a command, on a temporary local cluster. Its floor is the same
 * command from the kruntimes SDK through the gateway. The clients take turns, so that changes in the machine's load affect all of them.
 */
import { execFile } from "node:child_process";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Sandbox } from "e2b";
import { Client } from "undici";
import { encodeE2bKey } from "#api/e2b.ts";
import { gatewayAddress } from "#api/gateway-api.ts";
import { configMaps } from "#kube/builtin.ts";
import { currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";
import { connectGateway } from "#sdk/index.ts";
import { percentile, percentiles } from "./percentiles.ts";

const rounds = 500;
const argv = ["/bin/echo", "hello"] as const;
/** E2B's SDKs run every command in a login shell, whose profile can take longer than everything else. */
const inShell = ["/bin/bash", "-l", "-c", "echo hello"] as const;

await using cleanup = new AsyncDisposableStack();
const state = cleanup.use(await mkdtempDisposable(join(tmpdir(), "krt-bench-"))).path;
const krt = (...args: readonly string[]) => promisify(execFile)(process.execPath, ["bin/krt.mjs", ...args]);
await krt("local", "up", "--detach", "--runtimes", "python", "--state-dir", state);
cleanup.defer(async () => void (await krt("local", "down", "--state-dir", state)));
const connection = openConnection({ kubeconfig: join(state, "kubeconfig") }, currentSearchContext());
cleanup.defer(() => connection.close());
const { data = {} } = await connection.client.of(configMaps).get(gatewayAddress);
const { url = "", "ca.crt": ca, "e2b.url": apiUrl = "", "e2b.domain": domain = "e2b.invalid" } = data;
const token = String((await connection.credentials()).headers.authorization).replace("Bearer ", "");
const apiKey = encodeE2bKey({ namespace: "default", token });

const sandbox = await Sandbox.create({ apiUrl, sandboxUrl: apiUrl, domain, apiKey, timeoutMs: 3600_000 });
const gateway = cleanup.use(connectGateway({ url, ca, token, namespace: "default" }));
const session = cleanup.use(await gateway.joinSession(sandbox.sandboxId));

/** Sends the SDK's request with a plain HTTP client, which separates the gateway's time from the SDK's time. */
async function plainClient(): Promise<() => Promise<string>> {
  const client = cleanup.adopt(new Client(apiUrl), (opened) => opened.close());
  const path = `/v2/sandboxes/${sandbox.sandboxId}/connect`;
  const connected = await client.request({ method: "POST", path, headers: { "x-api-key": apiKey } });
  const { envdAccessToken } = (await connected.body.json()) as { envdAccessToken: string };
  const headers = {
    "content-type": "application/connect+json",
    "e2b-sandbox-id": sandbox.sandboxId,
    "x-access-token": envdAccessToken,
  };
  const message = Buffer.from(JSON.stringify({ process: { cmd: argv[0], args: argv.slice(1) }, stdin: false }));
  const body = Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]);
  return async () => {
    const response = await client.request({ method: "POST", path: "/process.Process/Start", headers, body });
    return atob(/"stdout":"(.*?)"/.exec(await response.body.text())?.[1] ?? "");
  };
}

/** Prints the times of a client and of its floor. */
async function compare(name: string, floorArgv: readonly string[], run: () => Promise<string>): Promise<void> {
  const floor = { run: async () => (await session.exec(floorArgv)).stdout, times: [] as number[] };
  const e2b = { run, times: [] as number[] };
  for (let round = 0; round < rounds; round++) {
    for (const client of [floor, e2b]) {
      const begun = performance.now();
      if ((await client.run()) !== "hello\n") throw new Error(`${name}: the output is wrong`);
      // The first fifth warms up the JIT compilers.
      if (round >= rounds / 5) client.times.push(performance.now() - begun);
    }
  }
  const added = percentile(e2b.times, 0.5) - percentile(floor.times, 0.5);
  console.log(`| ${name} | ${percentiles(floor.times)} | ${percentiles(e2b.times)} | ${added.toFixed(2)} |`);
}

console.log("| | kruntimes SDK, p50 / p95 / p99 / max, ms | E2B's API | added to p50 |\n| --- | --- | --- | --- |");
await compare("The translation: echo from a plain HTTP client (target: adds below 2 ms)", argv, await plainClient());
await compare(
  "With E2B's JavaScript SDK: echo in a login shell",
  inShell,
  async () => (await sandbox.commands.run(inShell[3])).stdout,
);
