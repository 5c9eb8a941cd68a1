import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";

/** Returns a port that was free a moment ago, for programs that cannot choose and report a port. */
export async function freePort(host = "127.0.0.1"): Promise<number> {
  await using probe = createServer().listen(0, host);
  await once(probe, "listening");
  return (probe.address() as AddressInfo).port;
}
