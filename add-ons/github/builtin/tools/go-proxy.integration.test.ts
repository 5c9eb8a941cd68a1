import { generateKeyPairSync, hash, sign } from "node:crypto";
import { zipSync } from "fflate";
import { expect, test } from "vitest";
import { namesIn } from "../files.ts";
import { allowSubstitution } from "../testing/job.ts";
import { TestRegistry } from "../testing/registry.ts";

const module = "golang.org/toolchain";
const versionOf = (name: string) => `v0.0.1-go${name}.${process.platform}-${process.arch.replace("x64", "amd64")}`;
const sha256 = (...parts: Uint8Array[]) => hash("sha256", Buffer.concat(parts), "buffer");

function rootOf(leaves: readonly Buffer[]): Buffer {
  if (leaves.length === 1) return Buffer.concat(leaves);

  let left = 1;
  while (left * 2 < leaves.length) left *= 2;
  return sha256(Buffer.of(1), rootOf(leaves.slice(0, left)), rootOf(leaves.slice(left)));
}

function archiveOf(name: string, extra: Record<string, string> = {}): { zip: Uint8Array; sum: string } {
  const go = `#!/bin/sh\n[ "$1" = env ] && echo ~/go || echo go version go${name}`;
  const files = Object.entries({ "bin/go": go, "src/_go.mod": "module std", ...extra }).map(
    ([path, text]) => [`${module}@${versionOf(name)}/${path}`, Buffer.from(text)] as const,
  );
  const lines = files.map(([path, content]) => `${hash("sha256", content)}  ${path}\n`).join("");
  return { zip: zipSync(Object.fromEntries(files)), sum: `h1:${hash("sha256", lines, "base64")}` };
}

/** Starts a module proxy with a checksum database, which has enough other records for two levels of tiles. */
async function goProxy(listed: readonly string[], unlisted: readonly string[] = []) {
  const registry = await TestRegistry.start();
  const { files } = registry;
  const names = [...listed, ...unlisted];
  const records = names.map((name) => `${module} ${versionOf(name)} ${archiveOf(name).sum}\n`);
  const leaves = [...Array.from({ length: 300 }, String), ...records].map((text) =>
    sha256(Buffer.of(0), Buffer.from(text)),
  );
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const note = `go.sum database tree\n${leaves.length}\n${rootOf(leaves).toString("base64")}\n`;
  const signature = Buffer.concat([Buffer.alloc(4), sign(null, Buffer.from(note), privateKey)]).toString("base64");
  const database = "/sumdb/sums.invalid";
  files.set(`/${module}/@v/list`, [...listed.map(versionOf), "v0.0.1-go1.2.99.plan9-386"].join("\n"));
  files.set(`${database}/supported`, "");
  files.set(`${database}/tile/8/0/001.p/${leaves.length - 256}`, Buffer.concat(leaves.slice(256)));
  files.set(`${database}/tile/8/1/000.p/1`, rootOf(leaves.slice(0, 256)));
  const lookup = (name: string) => `${database}/lookup/${module}@${versionOf(name)}`;
  for (const [index, name] of names.entries()) {
    files.set(`/${module}/@v/${versionOf(name)}.zip`, archiveOf(name).zip);
    files.set(lookup(name), `${300 + index}\n${records[index]}\n${note}\n— sums.invalid ${signature}\n`);
  }

  const key = Buffer.concat([Buffer.of(1), Buffer.from(publicKey.export({ format: "jwk" }).x ?? "", "base64url")]);
  const env = {
    GOPROXY: `${registry.url}/empty,${registry.url},direct`,
    GOSUMDB: `sums.invalid+00000000+${key.toString("base64")}`,
  };
  return { registry, env, lookup };
}

const setupGo = "actions/setup-go@v6";
const machine = { go: "#!/bin/sh\necho go version go1.3.1" };

test.each([
  ["1.2", "1.2.10"],
  ["1.2.9", "1.2.9"],
  ["1.4.0", "1.4"],
  ["1.5rc1", "1.5rc1"],
])("go-version %s downloads Go %s, although another version is installed", async (requested, name) => {
  const { registry, env } = await goProxy(["1.2.9", "1.2.10"], ["1.4", "1.5rc1"]);
  const job = registry.job(machine, env);
  const { warnings } = await job.uses(setupGo, { "go-version": requested, cache: "false" });
  expect([job.run("go version; echo $GOTOOLCHAIN $(< $GOROOT/src/go.mod)"), warnings]).toEqual([
    `go version go${name}\nlocal module std`,
    [],
  ]);
});

test("a later job finds the download in the tool cache, and check-latest looks for a newer one", async () => {
  const { registry, env } = await goProxy(["1.2.9", "1.2.10"]);
  const versionFor = async (inputs: Record<string, string>) =>
    (await registry.job({}, env).uses(setupGo, { cache: "false", ...inputs })).outputs["go-version"];
  await versionFor({ "go-version": "1.2.9" });
  expect(await versionFor({ "go-version": "1.2" })).toBe("1.2.9");
  expect(await versionFor({ "go-version": "1.2", "check-latest": "true" })).toBe("1.2.10");
});

test.each([
  ["changed files", "its checksum is h1:"],
  ["a matching forged checksum", "did not sign its checksum"],
  ["another key", "did not sign its checksum"],
  ["a path outside the module", "it has a file outside the module"],
])("a download with %s fails the step, even if substitution is allowed", async (change, error) => {
  const { registry, env, lookup } = await goProxy(["1.2.9"]);
  const { files } = registry;
  const forged = archiveOf("1.2.9", { [change.includes("outside") ? "../../escaped" : "src/extra"]: "" });
  if (change === "another key") env.GOSUMDB = (await goProxy([])).env.GOSUMDB;
  else files.set(`/${module}/@v/${versionOf("1.2.9")}.zip`, forged.zip);
  if (change.includes("forged"))
    files.set(lookup("1.2.9"), String(files.get(lookup("1.2.9"))).replace(/h1:\S+/, forged.sum));

  const job = registry.job(machine, { ...env, ...allowSubstitution });
  await expect(job.uses(setupGo, { "go-version": "1.2" })).rejects.toThrow(error);
  expect(namesIn(`${registry.toolCache}/go/1.2.9`)).toEqual([]);
});

test("nothing is installed without a checksum database", async () => {
  const { registry, env } = await goProxy(["1.2.9"]);
  const job = registry.job(machine, { ...env, GOSUMDB: "off" });
  await expect(job.uses(setupGo, { "go-version": "1.2" })).rejects.toThrow("GOSUMDB is off");
});

test("the advice for a missing version depends on the cause", async () => {
  const { registry, env } = await goProxy(["1.2.9"]);
  const setup = (GOPROXY: string) => registry.job(machine, { ...env, GOPROXY }).uses(setupGo, { "go-version": "1.99" });
  await expect(setup(env.GOPROXY)).rejects.toThrow("Check the version in the workflow");
  await expect(setup(`${registry.url}/empty`)).rejects.toThrow("Check that the job can reach the registry");
});
