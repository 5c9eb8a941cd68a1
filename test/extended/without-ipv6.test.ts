/** The servers start on a node whose kernel has `ipv6.disable=1`. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { configMaps } from "#kube/builtin.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { TestCluster } from "../integration/support/cluster.ts";
import { componentEntry } from "../integration/support/entry.ts";
import { folderOf } from "../support/folders.ts";
import { freePort } from "../support/free-port.ts";
import { requireProgram } from "../support/system-programs.ts";

/** Gives one process the response of such a kernel. */
const library = `
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
int socket(int family, int type, int protocol) {
  if (family != AF_INET6) return syscall(SYS_socket, family, type, protocol);
  errno = EAFNOSUPPORT;
  return -1;
}
`;

const { cert, key } = makeCertificate("server");
const tlsFlags = (prefix: string): string[] => [`--${prefix}tls-cert-file=cert`, `--${prefix}tls-key-file=key`];

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(configMaps, {
    metadata: { name: "extension-apiserver-authentication", namespace: "kube-system" },
    data: { "requestheader-client-ca-file": cert, "requestheader-username-headers": '["X-Remote-User"]' },
  });
});
afterAll(() => cluster.stop());

test.each<[component: string, flags: string[], otherPorts?: string[]]>([
  ["webhook", ["--controller-username=controller"]],
  ["run-extension-api", []],
  ["console", ["--session-key-file=secret"]],
  ["receiver", ["--secrets-dir=.", "--workflows=build"]],
  [
    "gateway",
    [
      "--installation=default/kruntimes",
      ...["--ports-domain=ports.test", "--ports-key-file=secret", ...tlsFlags("ports-")],
      ...["--e2b-key-file=secret", ...tlsFlags("e2b-")],
    ],
    ["ports-port", "e2b-port"],
  ],
])("the %s accepts connections without IPv6", async (component, flags, otherPorts = []) => {
  const cwd = await folderOf({ cert, key, secret: "s".repeat(32), "no-ipv6.c": library });
  execFileSync(requireProgram("gcc"), ["-shared", "-fPIC", "-o", "no-ipv6.so", "no-ipv6.c"], { cwd });
  const ports = new Map<string, number>();
  for (const name of ["port", "probe-port", ...otherPorts]) ports.set(name, await freePort());
  const portFlags = [...ports].map(([name, port]) => `--${name}=${port}`);
  const env = {
    LD_PRELOAD: `${cwd}/no-ipv6.so`,
    NODE_EXTRA_CA_CERTS: `${cluster.directory}/tls.crt`,
    POD_NAMESPACE: "default",
    KRUNTIMES_API_SERVER: cluster.cluster.url,
    KRUNTIMES_TOKEN_FILE: `${cluster.directory}/token`,
  };

  const [node = "", ...program] = componentEntry();
  using server = spawn(node, [...program, component, ...flags, ...portFlags, ...tlsFlags("")], { cwd, env });
  let log = "";
  for (const output of [server.stdout, server.stderr]) output.on("data", (chunk) => (log += chunk));

  await expect.poll(() => log, { timeout: 30_000 }).toContain('"serving"');
  for (const port of ports.values()) {
    // A server that listened only on localhost would not accept this address.
    const socket = connect(port, "127.0.0.2");
    await once(socket, "connect");
    socket.destroy();
  }
});
