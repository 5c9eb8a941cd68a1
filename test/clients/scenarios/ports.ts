import { expect } from "vitest";
import { podPorts } from "#api/runtimes/pod-layout.ts";
import type { Scenarios } from "../scenario.ts";

/** Serves the session's files on a free port, and prints that port. */
const startServer = `python3 -u -m http.server -b 127.0.0.1 0 > server.log 2>&1 &
  until grep -q port server.log 2> /dev/null; do sleep 0.05; done
  sed -n 's/.* port \\([0-9]*\\) .*/\\1/p' server.log`;

/** Returns a bash script that sends one HTTP request to a port on the client's machine, and prints the response. */
const request = (port: number | string, path: string, host = "localhost") =>
  `exec 3<> /dev/tcp/127.0.0.1/${port}; printf 'GET %s HTTP/1.0\\r\\nHost: %s\\r\\n\\r\\n' '${path}' '${host}' >&3; cat <&3`;

export const sessionScenarios: Scenarios = {
  async "a server in a session is reachable through a forwarded port and a URL, but the agent is not"({ open, shell }) {
    const session = await open();
    const content = "0123456789".repeat(30_000);
    await session.writeFile("data.txt", content);
    const port = Number((await session.exec(startServer)).stdout);
    const bodyOf = async (script: string) => (await shell(script)).split("\r\n\r\n")[1];

    const forward = await session.forwardPort(port);
    expect(forward.url).toBe(`http://127.0.0.1:${forward.port}`);
    expect(await bodyOf(request(forward.port, "/data.txt"))).toBe(content);
    await forward.close();
    await forward.closed;

    await expect(session.forwardPort(podPorts.services)).rejects.toMatchObject({ name: "StatusError", code: 403 });
    await expect(session.portUrl(podPorts.agent)).rejects.toMatchObject({ name: "StatusError", code: 403 });
    await expect(session.forwardPort(0)).rejects.toMatchObject({ name: "RangeError" });

    const issued = await session.portUrl(port, { expiresInSeconds: 600 }).catch((error: unknown) => {
      expect(error).toMatchObject({ name: "StatusError", reason: "PortUrlsDisabled" });
    });
    if (issued !== undefined) {
      expect(issued.url).toBe(`${issued.origin}/?kruntimes-token=${issued.token}`);
      expect(Date.parse(issued.expiresAt)).toBeLessThanOrEqual(Date.now() + 660_000);
      const url = new URL(issued.url);
      // On Kubernetes, the domain has no DNS record. test/extended/disruption/ports.test.ts requests such URLs.
      const isLocal = url.protocol === "http:";
      if (isLocal) expect(await bodyOf(request(url.port, `/data.txt${url.search}`, url.host))).toBe(content);
    }

    const left = await session.forwardPort(port);
    await session.close();
    await expect(Promise.resolve(left.closed)).rejects.toMatchObject({ name: "SessionEndedError" });
  },
};
