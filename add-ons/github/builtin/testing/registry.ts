/** A package registry on a loopback port that speaks the protocols of npm and PyPI. */
import { hash } from "node:crypto";
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { zipSync } from "fflate";
import { create } from "tar";
import { onTestFinished } from "vitest";
import { TestJob, temporaryDirectory, writeFiles } from "./job.ts";

/** A program that prints a fixed line. */
export const printing = (line: string): string => `#!/bin/sh\necho '${line}'\n`;

export async function listen(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

export class TestRegistry {
  readonly requests: IncomingMessage[] = [];
  /** The responses by path. */
  readonly files = new Map<string, string | Uint8Array>();
  readonly toolCache = temporaryDirectory();
  readonly #packuments = new Map<string, { "dist-tags": Record<string, string>; versions: Record<string, object> }>();
  url = "";

  static async start(server: Server = createServer(), scheme = "http"): Promise<TestRegistry> {
    const registry = new TestRegistry();
    server.on("request", (request, response) => {
      registry.requests.push(request);
      const body = registry.files.get(decodeURIComponent(request.url ?? ""));
      response.writeHead(body === undefined ? 404 : 200).end(body);
    });
    registry.url = `${scheme}://127.0.0.1:${await listen(server)}`;
    return registry;
  }

  /** Returns a job that uses this registry, on a machine that has only the given programs. */
  job(programs: Readonly<Record<string, string>> = {}, env: Readonly<Record<string, string>> = {}): TestJob {
    return new TestJob({
      PATH: writeFiles(temporaryDirectory(), programs),
      NPM_CONFIG_REGISTRY: this.url,
      PIP_INDEX_URL: `${this.url}/simple`,
      RUNNER_TOOL_CACHE: this.toolCache,
      ...env,
    });
  }

  /** Publishes a package as `latest`, and returns the path of its archive. */
  publish(name: string, version: string, files: Readonly<Record<string, string>>, manifest: object = {}): string {
    const cwd = temporaryDirectory();
    writeFiles(`${cwd}/package`, { ...files, "package.json": JSON.stringify({ name, version, ...manifest }) });
    const archive: Buffer = create({ cwd, gzip: true, sync: true }, ["package"]).read() ?? Buffer.alloc(0);
    const path = `/${name}/-/${version}.tgz`;
    const dist = { tarball: this.url + path, integrity: `sha512-${hash("sha512", archive, "base64")}` };
    const versions = { ...this.#packuments.get(name)?.versions, [version]: { ...manifest, dist } };
    const packument = { "dist-tags": { latest: version }, versions };
    this.#packuments.set(name, packument);
    this.files.set(`/${name}`, JSON.stringify(packument)).set(path, archive);
    return path;
  }

  /** Returns the path of the wheel. */
  publishWheel(fileName: string, files: Readonly<Record<string, string>>, attributes = ""): string {
    const wheel = zipSync(Object.fromEntries(Object.entries(files).map(([name, text]) => [name, Buffer.from(text)])));
    const page = `/simple/${fileName.split("-")[0]}/`;
    const link = `<a data-requires-python=">=3" href="../../${fileName}#sha256=${hash("sha256", wheel)}" ${attributes}>x</a>`;
    this.files.set(page, `${this.files.get(page) ?? ""}${link}\n`).set(`/${fileName}`, wheel);
    return `/${fileName}`;
  }
}
