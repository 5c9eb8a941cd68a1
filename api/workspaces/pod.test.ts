import { expect, test } from "vitest";
import type { Runtime, RuntimeSpec } from "../kinds/runtime.ts";
import { runtimeSudo } from "../validation/runtime.ts";
import { isImageAllowed, whyPodIsRejected } from "./pod.ts";

const digest = `@sha256:${"0".repeat(64)}`;

test.each<[string, string[], string[]]>([
  [
    "postgres",
    ["postgres", "postgres:16", `postgres:16${digest}`, "docker.io/library/postgres:9"],
    ["postgres-x", "evil/postgres"],
  ],
  ["postgres:16", ["postgres:16", "library/postgres:16"], ["postgres", "postgres:161", `postgres:16${digest}`]],
  ["postgres:*", ["postgres", "postgres:16-alpine"], ["postgres:5000/evil", "postgresql:1"]],
  ["postgres*", ["postgresql:1"], ["postgres.example.com/evil", "postgres/evil"]],
  ["example.com/team/*", ["example.com/team/a/b:1"], ["example.com/teams/a", "example.com.evil.test/team/a"]],
  ["docker.io/*", ["redis", "valkey/valkey:8"], ["example.com/redis", "localhost/redis"]],
  ["localhost:5000/db", ["localhost:5000/db:1"], ["localhost:5001/db", "localhost:5000/db/x"]],
  ["*", ["example.com/any:1", "redis"], []],
])("the entry %s allows %j, but not %j", (entry, allowed, others) => {
  expect([...allowed, ...others].filter((image) => isImageAllowed(image, [entry]))).toEqual(allowed);
});

const runtime = (spec: Partial<RuntimeSpec>, pod: object = {}): Runtime => ({
  metadata: { name: "ci", uid: "u" },
  spec: { template: { spec: { containers: [{ name: "runtime" }, { name: "service-proxy" }], ...pod } }, ...spec },
});

test("a Runtime allows no image by default, and only the Secrets that it lists", () => {
  const open = runtime({ isolatedPods: { allowedImages: ["redis"] }, secrets: ["listed"] });
  const service = (secret: string, name = "db") => ({
    services: [{ name, image: "redis", env: [{ name: "A", secretKeyRef: { name: secret, key: "k" } }] }],
  });
  expect(whyPodIsRejected({ image: "redis" }, runtime({}), true)).toMatch(/not allow the image redis.*allowedImages/);
  expect(whyPodIsRejected(service("listed"), runtime({}), true)).toMatch(/not allow the image redis/);
  expect(whyPodIsRejected(service("listed"), open, true)).toBeUndefined();
  expect(whyPodIsRejected(service("other"), open, true)).toMatch(/does not list Secret other/);
  expect(whyPodIsRejected(service("listed", "proxy"), open, true)).toMatch(/already has a container/);
  expect(whyPodIsRejected(service("listed"), open, false)).toMatch(/local cluster/);
});

test.each<[object, object, boolean]>([
  [{ persistentVolumeClaim: { claimName: "c" } }, {}, true],
  [{ hostPath: { path: "/var/cache" } }, {}, true],
  [{ nfs: { server: "s", path: "/" } }, { readOnly: false }, true],
  [{ persistentVolumeClaim: { claimName: "c" } }, { readOnly: true }, false],
  [{ persistentVolumeClaim: { claimName: "c", readOnly: true } }, {}, false],
  [{ emptyDir: {} }, {}, false],
  [{ configMap: { name: "c" } }, {}, false],
])("allowSudo with the volume %j and the mount %j is rejected: %s", (source, mount, isRejected) => {
  const containers = [{ name: "runtime", volumeMounts: [{ name: "v", mountPath: "/v", ...mount }] }];
  const pod = { containers, volumes: [{ name: "v", ...source }] };
  const paths = runtimeSudo(runtime({ isolatedPods: { allowSudo: true } }, pod)).map(({ path }) => path);
  expect(paths).toEqual(isRejected ? ["spec.template.spec.containers[0].volumeMounts[0]"] : []);
  expect(runtimeSudo(runtime({}, pod))).toEqual([]);
});
