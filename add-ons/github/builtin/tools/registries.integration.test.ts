/** How tools are downloaded and cached, with Deno as the example. */
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { expect, test } from "vitest";
import { allowSubstitution, shell, temporaryDirectory, writeFiles } from "../testing/job.ts";
import { listen, printing, TestRegistry } from "../testing/registry.ts";

const action = "denoland/setup-deno@v2";
const name = `@deno/linux-${process.arch}-glibc`;
const publish = (registry: TestRegistry, version: string) =>
  registry.publish(name, version, { deno: printing(`deno ${version}`) });

test("the newest matching version is installed, and later jobs use it without the registry", async () => {
  const registry = await TestRegistry.start();
  for (const version of ["2.1.0", "2.1.10", "2.1.9", "2.1.11-rc.1", "2.2.0"]) publish(registry, version);
  for (const requests of [2, 0]) {
    const job = registry.job({ deno: printing("deno 2.2.0") });
    const { warnings } = await job.uses(action, { "deno-version": "2.1" });
    expect([job.run("deno"), warnings, registry.requests.splice(0).length]).toEqual(["deno 2.1.10", [], requests]);
  }
});

test("jobs can install the same version at the same time", async () => {
  const registry = await TestRegistry.start();
  publish(registry, "2.0.0");
  const jobs = [registry.job(), registry.job(), registry.job()];
  await Promise.all(jobs.map((job) => job.uses(action)));
  expect(jobs.map((job) => job.run("deno"))).toEqual(Array(3).fill("deno 2.0.0"));
  expect(readdirSync(join(registry.toolCache, "deno/2.0.0"))).toEqual([process.arch]);
});

test("a tool cache that cannot be written is replaced by a directory of the job", async () => {
  const registry = await TestRegistry.start();
  publish(registry, "2.0.0");
  const job = registry.job({}, { RUNNER_TOOL_CACHE: "/dev/null/tools" });
  await job.uses(action);
  expect(job.run("deno")).toBe("deno 2.0.0");
});

test("a download with a wrong or missing checksum fails the step, even if there is a substitute", async () => {
  const registry = await TestRegistry.start();
  const other = registry.files.get(publish(registry, "1.0.0")) ?? "";
  registry.files.set(publish(registry, "2.0.0"), other);
  const job = registry.job({ deno: printing("deno 1.0.0") });
  await expect(job.uses(action)).rejects.toThrow("was not installed, because its sha512 checksum is");
  registry.files.set(`/${name}`, String(registry.files.get(`/${name}`)).replaceAll("integrity", "other"));
  await expect(job.uses(action)).rejects.toThrow("has no SHA checksum");
  expect(readdirSync(join(registry.toolCache, "deno/2.0.0"))).toEqual([]);
});

test.each<[string, (registry: TestRegistry) => unknown]>([
  ["HTTP status 404", () => {}],
  ["invalid description", (registry) => registry.files.set(`/${name}`, "<html>")],
  ["no such version", (registry) => publish(registry, "3.0.0")],
  ["does not run on this machine", (registry) => registry.publish(name, "2.0.0", { deno: "#!/no/such/loader" })],
])(
  "an unavailable version fails, unless the job allows substitution and there is a substitute: %s",
  async (reason, prepare) => {
    const registry = await TestRegistry.start();
    prepare(registry);
    const { warnings } = await registry.job({ deno: printing("deno 1.0.0") }, allowSubstitution).uses(action);
    expect(warnings).toEqual([
      expect.stringMatching(`^Deno 2.x is not available: .*${reason}.*The job uses Deno 1.0.0 instead`),
    ]);
    await expect(registry.job({}, allowSubstitution).uses(action)).rejects.toThrow(reason);
    await expect(registry.job({ deno: printing("deno 1.0.0") }).uses(action)).rejects.toThrow(reason);
  },
);

test("the user's .npmrc chooses the registry, and its token is not sent to other servers", async () => {
  const registry = await TestRegistry.start();
  const storage = await TestRegistry.start();
  publish(storage, "2.0.0");
  registry.files.set(`/npm/${name}`, storage.files.get(`/${name}`) ?? "");
  const npmrc = `; comment\n@deno:registry = ${registry.url}/npm\n${registry.url.slice(5)}/npm/:_authToken=\${TOKEN}\n`;
  const job = registry.job({}, { RUNNER_USER_HOME: writeFiles(temporaryDirectory(), { ".npmrc": npmrc }), TOKEN: "t" });
  await job.write({ ".npmrc": `@deno:registry=${storage.url}/project` }).uses(action);
  const sent = [...registry.requests, ...storage.requests].map(({ headers }) => headers.authorization);
  expect(sent).toEqual(["Bearer t", undefined]);
});

test("a password in the registry's URL is sent as a header, and is not shown in messages", async () => {
  const registry = await TestRegistry.start();
  const job = registry.job(
    { deno: printing("deno 1.0.0") },
    { NPM_CONFIG_REGISTRY: registry.url.replace("//", "//me:s3cret@"), ...allowSubstitution },
  );
  const { warnings } = await job.uses(action);
  expect(registry.requests[0]?.headers.authorization).toBe(`Basic ${btoa("me:s3cret")}`);
  expect(warnings).toEqual([expect.not.stringContaining("s3cret")]);
});

test("downloads use the step's proxy and certificate authority", async () => {
  const directory = temporaryDirectory();
  shell(
    directory,
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=test -addext subjectAltName=IP:127.0.0.1",
  );
  const [key, cert] = ["key", "cert"].map((file) => readFileSync(join(directory, file)));
  const registry = await TestRegistry.start(createTlsServer({ key, cert }), "https");
  for (const version of ["2.0.0", "2.1.0"]) publish(registry, version);
  let tunnels = 0;
  const proxy = createServer().on("connect", (_, client) => {
    tunnels++;
    const server = connect(Number(new URL(registry.url).port), "127.0.0.1");
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    for (const socket of [client, server]) socket.on("error", () => {});
    client.pipe(server).pipe(client);
  });
  const env = { HTTPS_PROXY: `127.0.0.1:${await listen(proxy)}`, SSL_CERT_FILE: join(directory, "cert") };
  await expect(registry.job().uses(action)).rejects.toThrow("self-signed certificate");
  await registry.job({}, { ...env, NO_PROXY: "127.0.0.1" }).uses(action, { "deno-version": "2.0.0" });
  expect(tunnels).toBe(0);
  await registry.job({}, env).uses(action, { "deno-version": "2.1.0" });
  expect(tunnels).toBe(2);
});
