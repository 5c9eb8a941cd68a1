import { expect, test } from "vitest";
import type { PodService, WorkspacePod } from "#api/kinds/persistent-workspace.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import { makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import { isolatedTemplate } from "./isolated-template.ts";
import { podTemplate } from "./pod-template.ts";
import { withContainers } from "./workspace-containers.ts";

const resources = { limits: { memory: "1Gi", "example.com/gpu": "1" } };
const runtimeContainer = {
  name: "runtime",
  image: "bash",
  env: [{ name: "PRIVATE", value: "1" }],
  volumeMounts: [{ name: "data", mountPath: "/data" }],
  readinessProbe: { exec: { command: ["check"] } },
  resources,
};
const db: PodService = { name: "db", image: "postgres" };

function templateFor(pod: WorkspacePod, spec: Partial<RuntimeSpec> = {}) {
  const hostAliases = [{ ip: "127.0.0.1", hostnames: ["proxy"] }];
  const template = { spec: { containers: [runtimeContainer], hostAliases } };
  const pool = podTemplate({ ...makeRuntime(), spec: { template, ...spec } }, { image: "i", clusterUid: "c" });
  return withContainers(isolatedTemplate(pool), pod);
}

test("a service gets a host name, but no volume, variable, device or privilege of the Runtime", () => {
  const { spec } = templateFor({ services: [db] });
  expect(spec.containers[1]).toEqual({
    name: "service-db",
    image: "postgres",
    env: [],
    resources: { requests: { memory: "1Gi" }, limits: { memory: "1Gi" } },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ["ALL"] },
      runAsUser: 999,
      runAsGroup: 999,
    },
    terminationMessagePolicy: "FallbackToLogsOnError",
  });
  expect(spec.hostAliases).toEqual([{ ip: "127.0.0.1", hostnames: ["proxy", "db"] }]);
});

test.each<[string, Partial<RuntimeSpec>]>([
  ["an artifact store", { artifactStore: { driver: "S3", s3: { bucket: "b" } } }],
  ["a ServiceAccount", { serviceAccount: { annotations: { "eks.amazonaws.com/role-arn": "role" } } }],
])("a service does not get the agent's cloud role for %s", (_, spec) => {
  const { metadata } = templateFor({ services: [db, { ...db, name: "second" }] }, spec);
  expect(metadata?.annotations?.[annotations.skipContainers]).toBe("runtime,service-db,service-second");
});

test("Kubernetes expands nothing in a service's values, and does not publish the log of a service that has a secret", () => {
  const secretKeyRef = { name: "s", key: "k" };
  const env = [
    { name: "A", secretKeyRef },
    { name: "B", value: "$(A)" },
  ];
  expect(templateFor({ services: [{ ...db, env, healthCommand: "test $(id)" }] }).spec.containers[1]).toMatchObject({
    env: [
      { name: "A", valueFrom: { secretKeyRef } },
      { name: "B", value: "$$(A)" },
    ],
    startupProbe: { exec: { command: ["sh", "-c", "test $$(id)"] } },
    terminationMessagePolicy: "File",
  });
});

test("a job's image keeps the settings of the runtime container, without its probes and interpreter", () => {
  const [container] = templateFor({ image: "alpine" }).spec.containers;
  expect(container).toMatchObject({ name: "runtime", image: "alpine", env: runtimeContainer.env, resources });
  expect(container?.readinessProbe).toBeUndefined();
  expect(container?.args?.filter((arg) => /^--(command|interpreter)=/.test(arg))).toEqual(["--command=sh"]);
});

test.each<[Partial<PodService>, number]>([
  [{ image: "postgres:17-alpine3.22" }, 70],
  [{ image: "redis:7-alpine" }, 999],
  [{ image: "mirror.example.com:5000/library/mysql@sha256:0a" }, 999],
  [{ image: "bitnami/redis" }, 65532],
  [{ image: "postgres/other" }, 65532],
  [{ image: "redis", runAsUser: 1001 }, 1001],
])("the service %j runs as user %i", (service, runAsUser) => {
  const { spec } = templateFor({ services: [{ ...db, ...service }] });
  const effective = { ...spec.securityContext, ...(spec.containers[1]?.securityContext as object) };
  expect(effective).toMatchObject({ runAsUser, runAsNonRoot: true });
});

test.each([
  [
    { requests: { cpu: "500m", memory: "2Gi", "ephemeral-storage": "20Gi" }, limits: { memory: "8Gi" } },
    { cpu: "100m", memory: "256Mi", "ephemeral-storage": "1Gi" },
  ],
  [
    { requests: { cpu: "10m" }, limits: { "ephemeral-storage": "0.1Gi" } },
    { cpu: "10m", "ephemeral-storage": "0.1Gi" },
  ],
  [{ limits: { cpu: "2", "ephemeral-storage": "20Gi" } }, { cpu: "2", "ephemeral-storage": "1Gi" }],
])("with the Runtime's resources %j, a service has the same limits and requests %j", (resources, requests) => {
  const template = { spec: { containers: [{ ...runtimeContainer, resources }] } };
  const { spec } = templateFor({ services: [db] }, { template });
  expect(spec.containers[1]?.resources).toEqual({ requests, limits: resources.limits });
});
