/** A real forward proxy that requires a password. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { vi } from "vitest";
import { freePort } from "./free-port.ts";
import { requireProgram } from "./system-programs.ts";

export interface Squid extends AsyncDisposable {
  /** The URL of the proxy, with its user name and password. */
  readonly url: string;
  /** Returns the method and the target of each request that was allowed and has ended. */
  requests(): Promise<string>;
}

export interface SquidOptions {
  readonly password: string;
  /** Names that only the proxy resolves, all to 127.0.0.1. The proxy connects to no other address. */
  readonly hostnames?: readonly string[];
  /** The address to listen on. */
  readonly host?: string;
}

export async function startSquid({ password, hostnames = [], host = "127.0.0.1" }: SquidOptions): Promise<Squid> {
  const program = requireProgram("squid");
  const directory = await mkdtemp(join(tmpdir(), "krt-squid-"));
  // If root starts Squid, it switches to another user.
  await chmod(directory, 0o777);
  const address = `${host}:${await freePort(host)}`;
  const settings = `
    http_port ${address}
    hosts_file ${directory}/hosts
    dns_nameservers 127.0.0.1
    auth_param basic program /usr/lib/squid/basic_ncsa_auth ${directory}/users
    acl users proxy_auth REQUIRED
    acl loopback dst 127.0.0.1
    http_access allow users loopback
    acl rejected http_status 400 403 407
    logformat short %rm %ru
    access_log stdio:${directory}/access.log logformat=short !rejected
    cache_log ${directory}/cache.log
    cache deny all
    pid_filename none
    pinger_enable off
    visible_hostname proxy
    shutdown_lifetime 0 seconds
  `;
  await writeFile(join(directory, "squid.conf"), settings);
  await writeFile(join(directory, "hosts"), `127.0.0.1 localhost ${hostnames.join(" ")}\n`);
  await writeFile(join(directory, "users"), `me:${execFileSync("openssl", ["passwd", "-apr1", password])}`);

  // The service name keeps the shared memory of parallel tests apart.
  const name = `krt${address.replaceAll(/\D/g, "")}`;
  const squid = spawn(program, ["-N", "-n", name, "-f", join(directory, "squid.conf")], { stdio: "inherit" });
  const ended = once(squid, "exit");
  await vi.waitFor(() => fetch(`http://${address}`, { method: "HEAD" }), { timeout: 60_000 });
  return {
    url: `http://me:${encodeURIComponent(password)}@${address}`,
    requests: () => readFile(join(directory, "access.log"), "utf8"),
    async [Symbol.asyncDispose]() {
      squid.kill();
      await ended;
      await rm(directory, { recursive: true, force: true });
    },
  };
}
