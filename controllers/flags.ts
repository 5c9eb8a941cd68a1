import { installationFlag } from "#agent-link/flags.ts";
import type { NetworkPolicyPeer } from "#kube/builtin.ts";
import {
  type ComponentFlags,
  choiceFlag,
  componentFlagNames,
  componentFlags,
  neededFlag,
  parseStrings,
  UsageError,
} from "#process/flags.ts";
import type { PreviousCluster } from "#stores/port.ts";
import { previousClustersFlag } from "#stores/previous-clusters.ts";
import { parseDuration } from "#util/duration.ts";
import { isObject } from "#util/json.ts";
import type { ArchiveSettings } from "./archive/controller.ts";
import type { RetentionSettings } from "./retention/plan.ts";
import type { ClusterSettings } from "./runtime-pool/index.ts";

export interface ControllerFlags {
  readonly component: ComponentFlags;
  readonly pool: {
    readonly image: string;
    /** The interval between sweeps of a Runtime's artifacts, in milliseconds. */
    readonly sweepIntervalMs: number;
    readonly previousClusters?: readonly PreviousCluster[];
    readonly cluster: ClusterSettings;
  };
  /** The TTL that a job's workspace gets when the job ends, in seconds. */
  readonly workspaceTtlSeconds: number;
  /** How long a WorkflowAction is kept after it has been processed, in seconds. */
  readonly actionTtlSeconds: number;
  readonly archive?: ArchiveSettings;
  readonly retention?: RetentionSettings;
  /** The endpoint that receives traces. Absent if tracing is disabled. */
  readonly tracingEndpoint?: string;
}

const component = "controller";

/** Enough for an idle agent and its transfers. A CPU limit would delay claims. */
const defaultAgentResources = { requests: { cpu: "50m", memory: "128Mi" }, limits: { memory: "512Mi" } };

/** Parses the controller's command line, which the Helm chart generates. */
export function parseFlags(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): ControllerFlags {
  const names = [
    ...componentFlagNames,
    "image",
    "image-pull-policy",
    "image-pull-secrets",
    "installation",
    "agent-role",
    "agent-resources",
    "agent-metrics-from",
    "workspace-ttl",
    "artifact-sweep-interval",
    "previous-clusters",
    "istio",
    "host-network-callers",
    "action-ttl",
    "archive-retention",
    "archive-cluster-retention",
    "retention-max-age",
    "retention-max-objects",
    "retention-runs-per-workflow",
    "tracing-endpoint",
  ] as const;
  const values = parseStrings(component, names, args);
  const isSet = (name: keyof typeof values) =>
    choiceFlag(component, name, values[name] ?? "false", ["true", "false"]) === "true";
  const pullPolicy = values["image-pull-policy"];
  const tracingEndpoint = values["tracing-endpoint"];
  const { "archive-retention": retention, "archive-cluster-retention": clusterRetention } = values;
  const archive = {
    ...(retention && { retentionSeconds: seconds("archive-retention", retention) }),
    ...(clusterRetention && { clusterRetentionSeconds: seconds("archive-cluster-retention", clusterRetention) }),
  };
  return {
    ...((retention || clusterRetention) && { archive }),
    ...retentionFlags(
      values["retention-max-age"],
      values["retention-max-objects"],
      values["retention-runs-per-workflow"],
    ),
    ...(tracingEndpoint && { tracingEndpoint }),
    component: componentFlags(component, values, env),
    pool: {
      image: neededFlag(component, "image", values.image),
      sweepIntervalMs: milliseconds("artifact-sweep-interval", values["artifact-sweep-interval"] ?? "1h"),
      ...previousClustersFlag(component, values["previous-clusters"]),
      cluster: {
        imagePullPolicy:
          pullPolicy === undefined
            ? undefined
            : choiceFlag(component, "image-pull-policy", pullPolicy, ["Always", "IfNotPresent", "Never"]),
        imagePullSecrets: (values["image-pull-secrets"] ?? "").split(",").filter(Boolean),
        ...installationFlag(component, values.installation),
        agentRole: neededFlag(component, "agent-role", values["agent-role"]),
        agentResources: resources("agent-resources", values["agent-resources"]),
        ...(values["agent-metrics-from"] && { metricsFrom: peers("agent-metrics-from", values["agent-metrics-from"]) }),
        ...(isSet("istio") && { hasIstio: true }),
        ...(isSet("host-network-callers") && { hasHostNetworkCallers: true }),
      },
    },
    workspaceTtlSeconds: seconds("workspace-ttl", values["workspace-ttl"] ?? "1h"),
    actionTtlSeconds: seconds("action-ttl", values["action-ttl"] ?? "24h"),
  };
}

function retentionFlags(
  age: string | undefined,
  objects: string | undefined,
  runs: string | undefined,
): Pick<ControllerFlags, "retention"> {
  if (runs && !/^[1-9]\d*$/.test(runs))
    throw new UsageError(
      component,
      `--retention-runs-per-workflow=${runs} must be a positive integer; omit it to turn it off`,
    );
  if (!age && !objects) return {};

  const maxAgeSeconds = age ? seconds("retention-max-age", age) : undefined;
  if (maxAgeSeconds === 0)
    throw new UsageError(component, `--retention-max-age=${age} must be positive; omit it for no limit`);
  if (objects && !/^[1-9]\d*$/.test(objects))
    throw new UsageError(
      component,
      `--retention-max-objects=${objects} must be a positive integer; omit it for no limit`,
    );

  const maxObjects = objects ? Number(objects) : undefined;
  const runsPerWorkflow = runs ? Number(runs) : undefined;
  return { retention: { maxAgeSeconds, maxObjects, runsPerWorkflow } };
}

function resources(name: string, text: string | undefined): ClusterSettings["agentResources"] {
  if (text === undefined) return defaultAgentResources;

  try {
    const value: unknown = JSON.parse(text);
    if (isResources(value)) return value;
  } catch {
    // Reported below.
  }

  const example = JSON.stringify(defaultAgentResources);
  throw new UsageError(
    component,
    `--${name}=${text} is not a valid core/v1 ResourceRequirements object; use JSON such as ${example}`,
  );
}

function peers(name: string, text: string): NetworkPolicyPeer[] {
  try {
    const value: unknown = JSON.parse(text);
    if (Array.isArray(value) && value.every(isObject)) return value;
  } catch {
    // Reported below.
  }

  throw new UsageError(
    component,
    `--${name}=${text} is not a list of NetworkPolicyPeers; use JSON such as [{"namespaceSelector":{}}]`,
  );
}

function isResources(value: unknown): value is ClusterSettings["agentResources"] {
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).every(
    ([key, amounts]) =>
      (key === "requests" || key === "limits") &&
      typeof amounts === "object" &&
      amounts !== null &&
      Object.values(amounts).every((amount) => typeof amount === "string"),
  );
}

function milliseconds(name: string, text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined)
    throw new UsageError(component, `--${name}=${text} is not a duration; use a value such as 30m or 1h`);
  return ms;
}

const seconds = (name: string, text: string): number => Math.ceil(milliseconds(name, text) / 1000);
