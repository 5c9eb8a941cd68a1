import { expect, test } from "vitest";
import type { Runtime, RuntimeSpec } from "../kinds/runtime.ts";
import { validateCreate, validateUpdate } from "./index.ts";

const container = { name: "runtime", image: "python:3.13-slim" };
const runtime = (spec: Partial<RuntimeSpec> = {}, name = "python"): Runtime => ({
  metadata: { uid: "uid", name },
  spec: { template: { spec: { containers: [container] } }, ...spec },
});
const pod = (fields: object): Partial<RuntimeSpec> => ({ template: { spec: { containers: [container], ...fields } } });
const first = (fields: object): Partial<RuntimeSpec> => ({
  template: { spec: { containers: [{ ...container, ...fields }] } },
});
const spec = "spec.template.spec";

const cases: Record<string, { object: Runtime; rejected: string[] }> = {
  "an image is enough": { object: runtime(), rejected: [] },
  "the account of an agent as the identity of programs": {
    object: runtime({ identity: { serviceAccountName: "runtime-bash" } }),
    rejected: ["spec.identity.serviceAccountName"],
  },
  "user-defined sidecars, volumes and limits": {
    object: runtime(
      pod({
        containers: [
          { ...container, volumeMounts: [{ name: "cache", mountPath: "/cache" }], env: [{ name: "A", value: "1" }] },
          { name: "proxy", image: "envoy" },
        ],
        initContainers: [{ name: "fetch", image: "curl" }],
        volumes: [{ name: "cache", emptyDir: {} }],
        securityContext: { runAsUser: 1000 },
        restartPolicy: "Always",
        hostNetwork: false,
      }),
    ),
    rejected: [],
  },
  "a proxy and a CA for the agent": {
    object: runtime({
      ...pod({ volumes: [{ name: "ca", configMap: { name: "ca" } }] }),
      agent: {
        env: [
          { name: "HTTPS_PROXY", value: "http://proxy:3128" },
          { name: "NODE_EXTRA_CA_CERTS", value: "/mnt/ca/ca.crt" },
        ],
        volumeMounts: [{ name: "ca", mountPath: "/mnt/ca" }],
      },
    }),
    rejected: [],
  },
  "mounts of the agent that programs could write to": {
    object: runtime({
      ...pod({ volumes: [{ name: "shared", emptyDir: {} }] }),
      agent: { volumeMounts: ["shared", "workspace"].map((name) => ({ name, mountPath: `/mnt/${name}` })) },
    }),
    rejected: ["spec.agent.volumeMounts[0].name", "spec.agent.volumeMounts[1].name"],
  },
  ...Object.fromEntries(
    ["/workspace/ca.crt", "/mnt/ca/../../workspace/ca.crt", "/mnt/ca/$(NO_PROXY)"].map((value) => [
      `a CA file of the agent at ${value}`,
      {
        object: runtime({
          ...pod({ volumes: [{ name: "ca", configMap: { name: "ca" } }] }),
          agent: {
            env: [{ name: "NODE_EXTRA_CA_CERTS", value }],
            volumeMounts: [{ name: "ca", mountPath: "/mnt/ca" }],
          },
        }),
        rejected: ["spec.agent.env[0].value"],
      },
    ]),
  ),
  "a role for the ServiceAccount": {
    object: runtime({ serviceAccount: { annotations: { "eks.amazonaws.com/role-arn": "arn", Note_1: "" } } }),
    rejected: [],
  },
  "ServiceAccount annotations that are malformed, reserved or could expose the agent's token": {
    object: runtime({
      serviceAccount: { annotations: { "a,b": "", "kruntimes.io/x": "", "eks.amazonaws.com/audience": "api" } },
    }),
    rejected: ["a,b", "kruntimes.io/x", "eks.amazonaws.com/audience"].map(
      (key) => `spec.serviceAccount.annotations[${key}]`,
    ),
  },
  "another first container": {
    object: runtime({ template: { spec: { containers: [{ name: "main", image: "x" }, container] } } }),
    rejected: [`${spec}.containers[0].name`],
  },
  "no image": {
    object: runtime({ template: { spec: { containers: [{ name: "runtime" }] } } }),
    rejected: [`${spec}.containers[0].image`],
  },
  "a second container named runtime": {
    object: runtime(pod({ containers: [container, container] })),
    rejected: [`${spec}.containers[1].name`],
  },
  "a container named like the agent": {
    object: runtime(pod({ containers: [container, { name: "runtimed", image: "x" }] })),
    rejected: [`${spec}.containers[1].name`],
  },
  "a custom command": {
    object: runtime(first({ command: ["sleep"], args: ["1"] })),
    rejected: [`${spec}.containers[0].command`, `${spec}.containers[0].args`],
  },
  "a preStop hook": {
    object: runtime(first({ lifecycle: { preStop: { exec: { command: ["true"] } } } })),
    rejected: [`${spec}.containers[0].lifecycle.preStop`],
  },
  "a user for one container": {
    object: runtime(first({ securityContext: { runAsUser: 0 } })),
    rejected: [`${spec}.containers[0].securityContext.runAsUser`],
  },
  "a reserved variable": {
    object: runtime(
      first({
        env: [
          { name: "A", value: "" },
          { name: "KRUNTIME_OUTPUTS", value: "/x" },
        ],
      }),
    ),
    rejected: [`${spec}.containers[0].env[1].name`],
  },
  "a shared process namespace": {
    object: runtime(pod({ shareProcessNamespace: true })),
    rejected: [`${spec}.shareProcessNamespace`],
  },
  "namespaces of the node": {
    object: runtime(pod({ hostPID: true, hostIPC: true, hostNetwork: true })),
    rejected: [`${spec}.hostPID`, `${spec}.hostIPC`, `${spec}.hostNetwork`],
  },
  "Pods that are not restarted": {
    object: runtime(pod({ restartPolicy: "Never" })),
    rejected: [`${spec}.restartPolicy`],
  },
  "ephemeral containers": {
    object: runtime(pod({ ephemeralContainers: [{ name: "d" }] })),
    rejected: [`${spec}.ephemeralContainers`],
  },
  "an identity for programs": {
    object: runtime(pod({ automountServiceAccountToken: true, serviceAccountName: "admin" })),
    rejected: [`${spec}.automountServiceAccountToken`, `${spec}.serviceAccountName`],
  },
  "a grace period": {
    object: runtime(pod({ terminationGracePeriodSeconds: 5 })),
    rejected: [`${spec}.terminationGracePeriodSeconds`],
  },
  "labels of the reserved domain": {
    object: runtime({
      template: {
        metadata: {
          labels: { app: "a", "kruntimes.io/runtime": "x" },
          annotations: { "workflows.kruntimes.io/a": "" },
        },
        spec: { containers: [container] },
      },
    }),
    rejected: [
      "spec.template.metadata.labels[kruntimes.io/runtime]",
      "spec.template.metadata.annotations[workflows.kruntimes.io/a]",
    ],
  },
  "reserved volumes": {
    object: runtime(
      pod({
        volumes: ["workspace", "kruntimes", "socket", "artifact-store", "kruntimes-x", "mine"].map((name) => ({
          name,
        })),
      }),
    ),
    rejected: [0, 1, 2, 3, 4].map((index) => `${spec}.volumes[${index}].name`),
  },
  "mounts of the reserved volumes": {
    object: runtime(first({ volumeMounts: [{ name: "socket", mountPath: "/x" }] })),
    rejected: [`${spec}.containers[0].volumeMounts[0].name`],
  },
  "mounts over the reserved directories": {
    object: runtime(
      first({
        volumeMounts: ["/workspace", "/workspace/x/", "//kruntimes", "/run", "/", "/workspaces", "/data"].map(
          (mountPath) => ({ name: "mine", mountPath }),
        ),
      }),
    ),
    rejected: [0, 1, 2, 3, 4].map((index) => `${spec}.containers[0].volumeMounts[${index}].mountPath`),
  },
  "mounts that reach the reserved directories through dot segments": {
    object: runtime(
      first({
        volumeMounts: ["/./workspace", "/data/../kruntimes", "/workspace/../data", "/.", "/data/../cache"].map(
          (mountPath) => ({ name: "mine", mountPath }),
        ),
      }),
    ),
    rejected: [0, 1, 2, 3].map((index) => `${spec}.containers[0].volumeMounts[${index}].mountPath`),
  },
  "the agent's identity in a projected volume": {
    object: runtime(
      pod({
        volumes: [
          { name: "settings", projected: { sources: [{ configMap: { name: "a" } }, { secret: { name: "b" } }] } },
          {
            name: "cloud",
            projected: { sources: [{ secret: { name: "b" } }, { serviceAccountToken: { path: "t" } }] },
          },
          { name: "mesh", projected: { sources: [{ podCertificate: { signerName: "example.com/a" } }] } },
        ],
      }),
    ),
    rejected: [
      `${spec}.volumes[1].projected.sources[1].serviceAccountToken`,
      `${spec}.volumes[2].projected.sources[0].podCertificate`,
    ],
  },
  "directories of the node with the tokens of its Pods": {
    object: runtime(
      pod({
        volumes: [
          "/",
          "/var/lib",
          "//var/./lib/kubelet/",
          "/var/lib/kubelet/pods/x",
          "/proc/1",
          "/var/library",
          "/data",
        ].map((path, index) => ({ name: `v${index}`, hostPath: { path } })),
      }),
    ),
    rejected: [0, 1, 2, 3, 4].map((index) => `${spec}.volumes[${index}].hostPath.path`),
  },
  "a workspace that reaches a node's tokens through a parent directory": {
    object: runtime({ workspace: { hostPath: { path: "/data/../var/lib/kubelet" } } }),
    rejected: ["spec.workspace.hostPath.path"],
  },
  "a workspace where a node keeps tokens": {
    object: runtime({ workspace: { hostPath: { path: "/var" } } }),
    rejected: ["spec.workspace.hostPath.path"],
  },
  "the artifact store as a volume of programs": {
    object: runtime({
      ...pod({
        volumes: ["artifacts", "cache"].map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } })),
      }),
      workspace: { persistentVolumeClaim: { claimName: "artifacts" } },
      artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } },
    }),
    rejected: [`${spec}.volumes[0].persistentVolumeClaim.claimName`, "spec.workspace.persistentVolumeClaim.claimName"],
  },
  "ports of the agent, in any container": {
    object: runtime(
      pod({
        containers: [
          { name: "runtime", image: "debian", ports: [{ containerPort: 8080 }, { containerPort: 10843 }] },
          { name: "proxy", image: "proxy", ports: [{ containerPort: 10845 }] },
        ],
      }),
    ),
    rejected: [`${spec}.containers[0].ports[1].containerPort`, `${spec}.containers[1].ports[0].containerPort`],
  },
  "whole capacity": { object: runtime({ capacity: { resources: { runs: "8", gpu: 0 } } }), rejected: [] },
  "a fractional slot": {
    object: runtime({ capacity: { resources: { runs: "1500m" } } }),
    rejected: ["spec.capacity.resources.runs"],
  },
  "a Pod with zero slots": {
    object: runtime({ capacity: { resources: { runs: 0 } } }),
    rejected: ["spec.capacity.resources.runs"],
  },
  "no time to drain": { object: runtime({ drain: { timeout: "0s" } }), rejected: [] },
  "the longest time to exit": { object: runtime({ terminationGracePeriod: "10m" }), rejected: [] },
  "an hour to exit": { object: runtime({ terminationGracePeriod: "1h" }), rejected: ["spec.terminationGracePeriod"] },
  "days to drain": { object: runtime({ drain: { timeout: "48h" } }), rejected: ["spec.drain.timeout"] },
  "an idle timeout below one second": {
    object: runtime({ autoscaling: { maxReplicas: 1, idleTimeout: "10ms" } }),
    rejected: ["spec.autoscaling.idleTimeout"],
  },
  "a name of 40 characters": { object: runtime({}, "a".repeat(40)), rejected: [] },
  "a name of 41 characters": { object: runtime({}, "a".repeat(41)), rejected: ["metadata.name"] },
  "a name with a dot": { object: runtime({}, "python.3"), rejected: ["metadata.name"] },
  "a custom server": { object: runtime({ server: { type: "Custom" } }), rejected: ["spec.server.type"] },
  "a bucket": {
    object: runtime({ artifactStore: { driver: "S3", s3: { bucket: "b" } } }),
    rejected: [],
  },
  "a bucket that cannot be reached as it is written": {
    object: runtime({
      artifactStore: { driver: "S3", s3: { bucket: "b", endpoint: "minio:9000", prefix: "a/../b", caBundle: "LS0t" } },
    }),
    rejected: ["endpoint", "prefix", "caBundle"].map((field) => `spec.artifactStore.s3.${field}`),
  },
  "the Secret of a bucket where programs see it": {
    object: runtime({
      artifactStore: { driver: "S3", s3: { bucket: "b", credentialsSecretName: "s3" } },
      secrets: ["other", "s3"],
      template: {
        spec: {
          containers: [{ name: "runtime", image: "i", envFrom: [{ secretRef: { name: "s3" } }] }],
          volumes: [{ name: "v", secret: { secretName: "s3" } }],
        } as never,
      },
    }),
    rejected: [
      "spec.secrets[1]",
      "spec.template.spec.containers[0].envFrom[0].secretRef",
      "spec.template.spec.volumes[0].secret",
    ],
  },
  "malformed fields that are left for Kubernetes to validate": {
    object: runtime(pod({ volumes: "x", initContainers: [1, { name: 5, volumeMounts: {}, env: [null] }] })),
    rejected: [],
  },
};

test.each(Object.entries(cases))("%s", (_, { object, rejected }) => {
  const errors = validateCreate("Runtime", object);
  expect(errors.map((error) => error.path)).toEqual(rejected);
  for (const error of errors) {
    expect(error.message).toMatch(/[^.]$/);
    expect(error.advice).toMatch(/^[A-Z].*\.$/s);
  }
});

test("an update is validated, but existing errors are ignored", () => {
  const old = runtime(pod({ hostPID: true }));
  const scaled = { ...old, spec: { ...old.spec, replicas: 3 } };
  expect(validateUpdate("Runtime", old, scaled)).toEqual([]);
  const withNewError = { ...old, spec: { ...old.spec, capacity: { resources: { runs: -1 } } } };
  expect(validateUpdate("Runtime", old, withNewError).map((error) => error.path)).toEqual([
    "spec.capacity.resources.runs",
  ]);
});
