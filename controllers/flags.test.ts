import { expect, test } from "vitest";
import { parseFlags } from "./flags.ts";

const env = { POD_NAMESPACE: "platform" };
const needed = ["--image=example.com/kruntimes:1", "--agent-role=kruntimes-agent"];

test("omitted flags have defaults", () => {
  expect(parseFlags(needed, env)).toEqual({
    component: { port: 8080, leaderElect: true, namespace: "platform", logLevel: "info" },
    pool: {
      image: "example.com/kruntimes:1",
      sweepIntervalMs: 3_600_000,
      cluster: {
        imagePullPolicy: undefined,
        imagePullSecrets: [],
        agentRole: "kruntimes-agent",
        agentResources: { requests: { cpu: "50m", memory: "128Mi" }, limits: { memory: "512Mi" } },
      },
    },
    workspaceTtlSeconds: 3600,
    actionTtlSeconds: 86_400,
  });
});

test("every flag can be set", () => {
  const args = [
    ...needed,
    "--image-pull-policy=Never",
    "--image-pull-secrets=a,b",
    '--agent-resources={"limits":{"cpu":"1"}}',
    "--workspace-ttl=90s",
    "--artifact-sweep-interval=10m",
    "--action-ttl=2h",
  ];
  const { pool, workspaceTtlSeconds, actionTtlSeconds } = parseFlags(args, env);
  expect(pool.sweepIntervalMs).toBe(600_000);
  expect(pool.cluster).toEqual({
    imagePullPolicy: "Never",
    imagePullSecrets: ["a", "b"],
    agentRole: "kruntimes-agent",
    agentResources: { limits: { cpu: "1" } },
  });
  expect(workspaceTtlSeconds).toBe(90);
  expect(actionTtlSeconds).toBe(7200);
});

test("the latest runs of Workflows are part of a retention only if it has a limit", () => {
  const runs = "--retention-runs-per-workflow=10";
  const limit = "--retention-max-objects=50";
  expect(parseFlags([...needed, limit, runs], env).retention).toEqual({ maxObjects: 50, runsPerWorkflow: 10 });
  expect(parseFlags([...needed, limit], env).retention).toEqual({ maxObjects: 50 });
  expect(parseFlags([...needed, runs], env).retention).toBeUndefined();
});

test.each([
  ["no image", ["--agent-role=r"], "kruntimes controller: --image is required"],
  ["zero runs per Workflow", [...needed, "--retention-runs-per-workflow=0"], "must be a positive integer"],
  ["no role for agents", ["--image=i"], "--agent-role is required"],
  ["an unknown pull policy", [...needed, "--image-pull-policy=Sometimes"], "one of Always, IfNotPresent, Never"],
  [
    "resources that are not JSON",
    [...needed, "--agent-resources=1Gi"],
    "is not a valid core/v1 ResourceRequirements object; use JSON",
  ],
  [
    "resources of another shape",
    [...needed, '--agent-resources={"cpu":"1"}'],
    "is not a valid core/v1 ResourceRequirements",
  ],
  [
    "a TTL without a unit",
    [...needed, "--workspace-ttl=5"],
    "--workspace-ttl=5 is not a duration; use a value such as 30m or 1h",
  ],
])("%s is rejected with advice", (_, args, message) => {
  expect(() => parseFlags(args, env)).toThrow(message);
});
