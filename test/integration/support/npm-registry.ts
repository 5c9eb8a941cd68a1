import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tarGz } from "#runtime/artifacts/testing/archives.ts";

export interface PublishedPackage {
  readonly manifest: { readonly name: string; readonly version: string; readonly [field: string]: unknown };
  readonly files?: Readonly<Record<string, string>>;
}

const greeting = (version: string): PublishedPackage => ({
  manifest: { name: "@test/greeting", version, bin: { greet: "cli.js" } },
  files: {
    "index.js": `exports.version = "${version}";`,
    "cli.js": '#!/usr/bin/env node\nconsole.log("greeting", require("./index.js").version);',
  },
});

const withScript = (name: string, script: string): PublishedPackage => ({
  manifest: { name, version: "1.0.0", scripts: { postinstall: "node install.js" } },
  files: { "install.js": `const fs = require("node:fs");\n${script}` },
});

const standardPackages = [
  greeting("1.0.0"),
  greeting("2.0.0"),
  { manifest: { name: "@test/extra", version: "1.0.0" }, files: { "index.js": "" } },
  {
    manifest: { name: "@test/development", version: "1.0.0", dependencies: { "@test/greeting": "1.0.0" } },
    files: { "index.js": 'module.exports = require("@test/greeting").version;' },
  },
  // Like a package that downloads a program, it records an absolute path.
  withScript(
    "@test/built",
    'fs.writeFileSync("index.js", "module.exports = " + JSON.stringify(__dirname));\nconsole.log("building", 6 * 7);',
  ),
  withScript("@test/broken", "process.exit(3);"),
  withScript("@test/reader", 'fs.copyFileSync(process.env.INIT_CWD + "/settings.js", "index.js");'),
];

/** Starts an npm registry that requires a token, and has packages in the scope `@test`. */
export async function startNpmRegistry(token: string, more: readonly PublishedPackage[] = []) {
  const requests: string[] = [];
  const pages = new Map<string, string | Buffer>();
  const server = createServer(({ url = "", headers }, response) => {
    const path = decodeURIComponent(url);
    requests.push(path);
    const isAllowed = headers.authorization === `Bearer ${token}`;
    const body = isAllowed ? pages.get(path) : undefined;
    const type = path.endsWith(".tgz") ? "application/octet-stream" : "application/json";
    response.writeHead(isAllowed ? (body ? 200 : 404) : 401, { "content-type": type }).end(body ?? "{}");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const url = `http://${host}`;

  for (const [name, releases] of Map.groupBy([...standardPackages, ...more], ({ manifest }) => manifest.name)) {
    const published = releases.map(({ manifest, files }) => {
      const all = Object.entries({ "package.json": JSON.stringify(manifest), ...files });
      const archive = tarGz(...all.map(([path, content]) => ({ path: `package/${path}`, content })));
      const path = `/${name}/-/${name.split("/").at(-1)}-${manifest.version}.tgz`;
      pages.set(path, archive);
      const dist = {
        tarball: url + path,
        shasum: createHash("sha1").update(archive).digest("hex"),
        integrity: `sha512-${createHash("sha512").update(archive).digest("base64")}`,
      };
      return { ...manifest, hasInstallScript: "scripts" in manifest, dist };
    });
    const document = {
      name,
      "dist-tags": { latest: published.at(-1)?.version },
      versions: Object.fromEntries(published.map((release) => [release.version, release])),
      time: Object.fromEntries(published.map(({ version }) => [version, "2020-01-01T00:00:00.000Z"])),
    };
    pages.set(`/${name}`, JSON.stringify(document));
  }

  return { url, host, requests, close: () => server.close().closeAllConnections() };
}

export type NpmRegistry = Awaited<ReturnType<typeof startNpmRegistry>>;
