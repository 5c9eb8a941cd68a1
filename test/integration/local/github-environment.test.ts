/** Jobs that run on the same confined Pod share neither directories nor services. */
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "#test/support/free-port.ts";
import { krt, workDirectory } from "../support/krt.ts";

const runtime = `apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata: {name: ubuntu-latest}
spec:
  replicas: 1
  confinement: BestEffort
  capacity: {resources: {runs: 8}}
  server: {type: Injected, interpreter: bash}
  template: {spec: {containers: [{name: runtime, image: ubuntu}]}}
`;

const service = `#!${process.execPath}
const { SERVICE_IMAGE, SERVICE_PORT } = process.env;
require("net").createServer((socket) => socket.on("error", () => {}).end(SERVICE_IMAGE)).listen(SERVICE_PORT);`;

const workflow = (ports: string) => `on: push
jobs:
  test:
    runs-on: ubuntu-latest
    strategy: {matrix: {tag: [old, new]}}
    services:
      db: {image: "echo:\${{ matrix.tag }}", ports: ["${ports}"]}
    steps:
      - run: |
          mkdir ../out ../../out
          echo "wanted \${{ matrix.tag }}, got $(cat < /dev/tcp/127.0.0.1/\${{ join(job.services.db.ports.*) }})"
`;

test("matrix instances have their own service and their own parent of the workspace", async () => {
  const cwd = await workDirectory();
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  const files = {
    "runtime.yaml": runtime,
    "service-echo": service,
    "chosen.yml": workflow(`${await freePort()}`),
    "fixed.yml": workflow(`${await freePort()}:80`),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(cwd, name), text, { mode: 0o755 });
  const { code, out, err } = await krt(["local", "run", "--follow", "runtime.yaml", "chosen.yml", "fixed.yml"], {
    cwd,
    env: { HOME: cwd, PATH: `${cwd}:${process.env.PATH}` },
  });
  expect(out.match(/(?<=\| )wanted .*/g)?.toSorted(), out + err).toEqual(
    ["new", "new", "old", "old"].map((tag) => `wanted ${tag}, got echo:${tag}`),
  );
  expect(code, out + err).toBe(0);
});
