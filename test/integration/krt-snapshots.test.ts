import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 1 } } }));
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const krt = (...args: string[]) => krtInProcess(join(cluster.directory, "kubeconfig"), ["session", ...args]);

test("krt saves a snapshot, and a paused session frees the only slot for a copy", async () => {
  await krt("start", "--name", "lab");
  await krt("exec", "lab", "echo first > notes");
  expect(await krt("snapshot", "create", "lab", "--name", "base", "--ttl", "1h")).toMatchObject({ out: "base\n" });
  expect((await krt("snapshot", "list")).out).toMatch(/\nbase +lab +bash +\d+ +1h0m0s /);

  // A sparse file exceeds the size limit without using any space.
  await krt("exec", "lab", "echo second > notes; truncate -s 11G huge");
  expect((await krt("pause", "lab")).err).toMatch(/still open.*at most 10 GiB/s);
  await krt("exec", "lab", "rm huge");
  expect(await krt("pause", "lab")).toMatchObject({ code: 0 });
  expect((await krt("exec", "lab", "true")).err).toMatch(/is paused.*krt session resume lab`/s);

  await krt("start", "--name", "copy", "--snapshot", "base");
  expect((await krt("exec", "copy", "cat notes")).out).toBe("first\n");
  await krt("close", "copy");
  expect(await krt("resume", "lab")).toMatchObject({ code: 0 });
  expect((await krt("exec", "lab", "cat notes")).out).toBe("second\n");

  await krt("snapshot", "delete", "base");
  expect((await krt("snapshot", "list")).out).not.toContain("base");
});

test("a session that resumes on another Pod keeps its paths and its virtual environment", async () => {
  await cluster.create(runtimes, bashRuntime({ isolatedPods: { warm: 0, max: 2 } }, "dedicated"));
  await krt("start", "--name", "moved", "--runtime", "dedicated", "--isolated");
  const sh = async (script: string) => (await krt("exec", "moved", script)).out;
  const paths = await sh("python3 -m venv --without-pip .venv; pwd; echo ~");
  const volume = await sh("pwd -P");
  await krt("pause", "moved");
  await krt("resume", "moved");
  expect(await sh("pwd -P")).not.toBe(volume);
  expect(await sh("pwd; echo ~")).toBe(paths);
  const install = `. .venv/bin/activate; [ "$VIRTUAL_ENV" -ef .venv ] && python3 -c 'import sys; open(sys.prefix + "/new", "w")'`;
  expect(await sh(`${install}; ls .venv/new`)).toBe(".venv/new\n");
});
