/** A server outside the cluster to which steps report that they ran, so that a test does not have to trust any status. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

export interface Ledger extends Disposable {
  /** Returns a Bash command that records one execution. The key can contain expressions. */
  record(key: string): string;
  /** Returns a Bash command that succeeds once {@link release} has been called with the key. */
  isReleased(key: string): string;
  release(key: string): void;
  /** Returns the number of executions of each key that has the prefix. */
  counts(prefix: string): Record<string, number>;
}

/** @param host an address of this machine that Pods can reach */
export async function startLedger(host: string): Promise<Ledger> {
  const executions = new Map<string, Set<string>>();
  const released = new Set<string>();
  const server = createServer(({ method, url = "" }, response) => {
    const [key = "", execution = ""] = url.slice(1).split("?");
    if (method === "PUT") executions.set(key, (executions.get(key) ?? new Set<string>()).add(execution));
    response.writeHead(method === "PUT" || released.has(key) ? 204 : 404).end();
  }).listen(0, host);
  await once(server, "listening");
  const url = `http://${host}:${(server.address() as AddressInfo).port}`;
  const curl = "curl -fs --noproxy '*' --max-time 10";
  return {
    // The random ID distinguishes a second execution from a repeated request.
    record: (key) => `${curl} --retry 10 --retry-all-errors -X PUT "${url}/${key}?$SRANDOM"`,
    isReleased: (key) => `${curl} ${url}/${key}`,
    release: (key) => void released.add(key),
    counts: (prefix) =>
      Object.fromEntries([...executions].flatMap(([key, ids]) => (key.startsWith(prefix) ? [[key, ids.size]] : []))),
    [Symbol.dispose]: () => void server.close().closeAllConnections(),
  };
}
