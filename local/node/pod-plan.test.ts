import { expect, test } from "vitest";
import type { Pod } from "#kube/builtin.ts";
import { nodeLayout } from "./layout.ts";
import { type PlanFailure, type PodPlan, planPod } from "./pod-plan.ts";

const layout = nodeLayout("/state");

function pod(change: (pod: Pod) => void = () => {}): Pod {
  const draft: Pod = {
    metadata: { name: "runtime-bash-1", namespace: "ns", uid: "u1" },
    spec: {
      initContainers: [
        { name: "kruntimes-injector", args: ["inject"] },
        {
          name: "runtimed",
          restartPolicy: "Always",
          args: ["agent", "--socket=/run/kruntimes/executor.sock", "--workspace-root=/workspace", "--runtime=bash"],
          env: [
            { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
            { name: "ROOT", value: "/workspace" },
          ],
          volumeMounts: [
            { name: "workspace", mountPath: "/workspace" },
            { name: "socket", mountPath: "/run/kruntimes" },
          ],
        },
      ],
      containers: [
        {
          name: "runtime",
          image: "debian:12",
          args: ["executor", "--socket=/run/kruntimes/executor.sock"],
          volumeMounts: [{ name: "socket", mountPath: "/run/kruntimes" }],
        },
      ],
      volumes: [
        { name: "workspace", emptyDir: {} },
        { name: "socket", emptyDir: {} },
        { name: "artifacts", persistentVolumeClaim: { claimName: "store" } },
      ],
    },
  };
  change(draft);
  return draft;
}

test("maps Pod paths to local directories, in flags and variables", () => {
  const plan = planPod(pod(), layout, new Set(["store"])) as PodPlan;
  expect(plan.containers).toEqual([
    {
      name: "runtimed",
      args: [
        "agent",
        "--socket=/state/pods/u1/socket/executor.sock",
        "--workspace-root=/state/pods/u1/workspace",
        "--runtime=bash",
      ],
      env: { POD_NAME: "runtime-bash-1", ROOT: "/state/pods/u1/workspace" },
    },
    { name: "runtime", args: ["executor", "--socket=/state/pods/u1/socket/executor.sock"], env: {} },
  ]);
  expect(plan.directories).toEqual(["/state/pods/u1/workspace", "/state/pods/u1/socket", "/state/claims/ns/store"]);
});

const failures: Record<string, { change: (pod: Pod) => void; want: PlanFailure["reason"]; expectedMessage: string }> = {
  "a claim that does not exist is waited for": {
    change: () => {},
    want: "ClaimNotFound",
    expectedMessage: 'persistentvolumeclaim "store" not found; create it',
  },
  "a volume that needs a real node is rejected": {
    change: (draft) => {
      draft.spec.volumes = [{ name: "disk", nfs: { server: "x", path: "/" } }];
    },
    want: "UnsupportedVolume",
    expectedMessage: "does not support nfs",
  },
  "a Secret added by the template is rejected": {
    change: (draft) => {
      draft.spec.volumes = [{ name: "mine", secret: { secretName: "x" } }];
    },
    want: "UnsupportedVolume",
    expectedMessage: "does not support secret",
  },
  "a node directory as the workspace is rejected": {
    change: (draft) => {
      draft.spec.volumes = [{ name: "workspace", hostPath: { path: "/srv" } }];
    },
    want: "UnsupportedVolume",
    expectedMessage: "does not support hostPath; use emptyDir",
  },
  "a container that needs its image is rejected": {
    change: (draft) => {
      draft.spec.volumes = [];
      draft.spec.containers.push({ name: "db", image: "postgres" });
    },
    want: "UnsupportedContainer",
    expectedMessage: 'container "db"',
  },
  "a variable that only the kubelet knows is rejected": {
    change: (draft) => {
      draft.spec.volumes = [];
      draft.spec.containers[0]?.volumeMounts?.splice(0);
      draft.spec.initContainers = [];
      Object.assign(draft.spec.containers[0] ?? {}, {
        env: [{ name: "X", valueFrom: { secretKeyRef: { name: "s", key: "k" } } }],
      });
    },
    want: "UnsupportedVariable",
    expectedMessage: "variable X",
  },
};

test.each(Object.entries(failures))("%s", (_, { change, want, expectedMessage }) => {
  const failure = planPod(pod(change), layout, new Set()) as PlanFailure;
  expect(failure.reason).toBe(want);
  expect(failure.message).toContain(expectedMessage);
});

test("the error names a state directory whose path is too long for a socket", () => {
  const failure = planPod(pod(), nodeLayout(`/${"d".repeat(100)}`), new Set(["store"])) as PlanFailure;
  expect(failure.message).toContain("choose a shorter path");
});

test("kruntimes Secrets and ConfigMaps are directories that the agent finds by name", () => {
  const plan = planPod(
    pod((draft) => {
      draft.spec.volumes?.push(
        { name: "kruntimes-secret-0", secret: { secretName: "db", optional: true } },
        { name: "kruntimes-configmap-0", configMap: { name: "app.settings", optional: true } },
      );
      const agent = draft.spec.initContainers?.[1];
      agent?.args?.push("--references=/references");
      agent?.volumeMounts?.push(
        { name: "kruntimes-secret-0", mountPath: "/references/secrets/db" },
        { name: "kruntimes-configmap-0", mountPath: "/references/configmaps/app.settings" },
      );
    }),
    layout,
    new Set(["store"]),
  ) as PodPlan;
  expect(plan.containers[0]?.args).toContain("--references=/state/pods/u1/references");
  expect(plan.references).toEqual([
    { kind: "Secret", name: "db", directory: "/state/pods/u1/references/secrets/db" },
    { kind: "ConfigMap", name: "app.settings", directory: "/state/pods/u1/references/configmaps/app.settings" },
  ]);
  expect(plan.directories).toEqual(expect.arrayContaining(plan.references.map(({ directory }) => directory)));
});

test("a stored Pod of 0.6.0 starts without the flag that the agent no longer has", () => {
  const stored = pod(({ spec }) => spec.initContainers?.[1]?.args?.push("--artifact-port=10844"));

  expect(planPod(stored, layout, new Set(["store"]))).toEqual(planPod(pod(), layout, new Set(["store"])));
});
