import { expect, test } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { limitArgs } from "./limit-args.ts";

const cluster = { imagePullPolicy: undefined, imagePullSecrets: [], agentRole: "agent", agentResources: {} };
const budgetsOf = (workspace: object, spec: object = { containers: [{ name: "runtime" }] }): unknown[] =>
  limitArgs({ workspace, template: { spec } } as RuntimeSpec, cluster).map((arg) =>
    JSON.parse(arg.replace("--storage=", "")),
  );
const workspace = { name: "volume workspace", paths: ["/workspace"] };

test.for<[object, object[]]>([
  [{}, []],
  [{ emptyDir: { sizeLimit: "0.1Gi" } }, [{ ...workspace, bytes: 107374182 }]],
  [{ emptyDir: { medium: "Memory", sizeLimit: "1Gi" } }, [workspace]],
  [{ persistentVolumeClaim: { claimName: "data" } }, [workspace]],
])("the budgets of the workspace %j", ([source, budgets]) => {
  expect(budgetsOf(source)).toEqual(budgets);
});

test("the Pod's ephemeral storage is the sum of its containers' limits, without the space for logs", () => {
  const resources = { limits: { "ephemeral-storage": "2G" } };
  const containers = [
    { name: "runtime", resources, volumeMounts: [{ name: "cache", mountPath: "/cache" }] },
    { name: "proxy", resources },
  ];
  expect(budgetsOf({}, { containers, volumes: [{ name: "cache", emptyDir: { sizeLimit: "5M" } }] })).toMatchObject([
    { paths: ["/cache"], bytes: 5e6 },
    { paths: ["/", "/kruntimes", "/workspace", "/cache"], bytes: 4e9 - 200 * 2 ** 20 },
    { paths: ["/"], bytes: 2e9 },
  ]);
});
