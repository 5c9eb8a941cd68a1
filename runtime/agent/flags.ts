import { installationFlag } from "#agent-link/flags.ts";
import type { Installation } from "#agent-link/port.ts";
import type { RuntimeIdentity } from "#api/kinds/program-identity.ts";
import { type Amounts, amountsOf } from "#api/kubernetes/quantity.ts";
import { parseIdentityFlag } from "#api/runtimes/program-identity.ts";
import { defaultDrainMs } from "#api/runtimes/spec.ts";
import { choiceFlag, parseStrings, portFlag, UsageError } from "#process/flags.ts";
import { defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { type StoreFlags, storeFlagNames } from "#stores/drivers.ts";
import type { PreviousCluster } from "#stores/port.ts";
import { previousClustersFlag } from "#stores/previous-clusters.ts";
import { parseDuration } from "#util/duration.ts";
import { isObject } from "#util/json.ts";
import type { AgentIdentity } from "./deps.ts";
import { type AgentAddress, agentAddress } from "./services/agent-address.ts";

/** An hour. */
export const defaultSweepIntervalMs = 3_600_000;

/** Together, these leave most of a small claim for artifacts. */
const defaultCacheBudgetBytes = 2 * 1024 ** 3;
const defaultInstallationBudgetBytes = 2 * 1024 ** 3;

type Environment = Readonly<Record<string, string | undefined>>;

export interface AgentFlags {
  readonly self: AgentIdentity;
  /** Unix socket of the executor. */
  readonly socket: string;
  readonly workspaceRoot: string;
  readonly drainMs: number;
  readonly gracePeriodMs: number | undefined;
  readonly sweepIntervalMs: number;
  /** The installation has an archive, which the sweep must consult. */
  readonly hasArchive?: true;
  readonly clusterUid: string;
  readonly previousClusters?: readonly PreviousCluster[];
  /** The driver flags of the Runtime's artifact store. */
  readonly store: StoreFlags;
  /** Where allowed Secrets and ConfigMaps are mounted; absent when the Runtime lists none. */
  readonly references: string | undefined;
  readonly identity?: RuntimeIdentity | undefined;
  /** Where sessions, functions and stored data are served; absent when they are not. */
  readonly serviceAddress: AgentAddress | undefined;
  /** The installation whose components may call that port. */
  readonly installation?: Installation;
  /** The file in which an isolated Pod records its single Run. */
  readonly isolatedPodFile: string | undefined;
  readonly podIp: string | undefined;
  /** The ports of a local cluster's own servers, which share the machine's network with its sessions. */
  readonly reservedPorts?: readonly number[];
  /** The directory in which a local cluster links each session to the volume of its Pod. */
  readonly sessionLinks?: string;
  /** Absent when no logs are kept. */
  readonly keptLogs: { readonly spool: string; readonly budgetBytes: number } | undefined;
  readonly cacheBudgetBytes: number;
  readonly installationBudgetBytes: number;
  readonly maxArtifactBytes: number;
  readonly artifactRetentionMs?: number | undefined;
  /** The Pod has no executor, and its agent only reads the store. */
  readonly isReader?: true;
  /** The port for probes and the drain hook. Absent in a local cluster, where readiness is reported by a message. */
  readonly port: number | undefined;
}

const flagNames = [
  "runtime",
  "runtime-uid",
  "socket",
  "workspace-root",
  "capacity",
  "drain-timeout",
  "grace-period",
  "sweep-interval",
  "archive",
  "cluster-uid",
  "previous-clusters",
  ...storeFlagNames,
  "references",
  "identity",
  "service-port",
  "service-socket",
  "port",
  "installation",
  "log-spool",
  "log-budget",
  "cache-budget",
  "installation-budget",
  "max-artifact-bytes",
  "artifact-retention",
  "role",
  "one-run",
] as const;

/** Parses the agent's flags, which the pool writes into Pod templates, and the Pod's details from the downward API. */
export function parseFlags(args: readonly string[], env: Environment): AgentFlags {
  const values = parseStrings("agent", flagNames, args);
  const flag = (name: keyof typeof values) => needed(`--${name}`, values[name]);
  return {
    socket: flag("socket"),
    workspaceRoot: flag("workspace-root"),
    drainMs: duration("drain-timeout", values["drain-timeout"]) ?? defaultDrainMs,
    gracePeriodMs: duration("grace-period", values["grace-period"]),
    sweepIntervalMs: duration("sweep-interval", values["sweep-interval"]) ?? defaultSweepIntervalMs,
    ...(choiceFlag("agent", "archive", values.archive ?? "false", ["true", "false"]) === "true" && {
      hasArchive: true,
    }),
    clusterUid: flag("cluster-uid"),
    ...previousClustersFlag("agent", values["previous-clusters"]),
    store: Object.fromEntries(
      storeFlagNames.flatMap((name) => (values[name] === undefined ? [] : [[name, values[name]]])),
    ),
    references: values.references,
    identity: parseIdentityFlag(values.identity),
    serviceAddress: agentAddress(values["service-port"], values["service-socket"]),
    port: values.port === undefined ? undefined : portFlag("agent", "port", values.port),
    ...installationFlag("agent", values.installation),
    isolatedPodFile: values["one-run"],
    podIp: env.POD_IP,
    ...(env.KRUNTIMES_RESERVED_PORTS && { reservedPorts: env.KRUNTIMES_RESERVED_PORTS.split(",").map(Number) }),
    ...(env.KRUNTIMES_SESSION_LINKS && { sessionLinks: env.KRUNTIMES_SESSION_LINKS }),
    artifactRetentionMs: duration("artifact-retention", values["artifact-retention"]),
    maxArtifactBytes: bytes(
      "max-artifact-bytes",
      values["max-artifact-bytes"] ?? String(defaultArtifactLimits.artifactBytes),
    ),
    cacheBudgetBytes: bytes("cache-budget", values["cache-budget"] ?? String(defaultCacheBudgetBytes)),
    installationBudgetBytes: bytes(
      "installation-budget",
      values["installation-budget"] ?? String(defaultInstallationBudgetBytes),
    ),
    keptLogs:
      values["log-spool"] === undefined
        ? undefined
        : { spool: flag("log-spool"), budgetBytes: bytes("log-budget", flag("log-budget")) },
    ...(choiceFlag("agent", "role", values.role ?? "worker", ["worker", "reader"]) === "reader" && { isReader: true }),
    self: {
      pod: variable(env, "POD_NAME"),
      podUid: variable(env, "POD_UID"),
      namespace: variable(env, "POD_NAMESPACE"),
      runtime: flag("runtime"),
      runtimeUid: flag("runtime-uid"),
      capacity: capacity(flag("capacity")),
    },
  };
}

function duration(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;

  const ms = parseDuration(text);
  if (ms === undefined) throw new UsageError("agent", `--${name}=${text} is not a duration; use a value such as 5m`);
  return ms;
}

function bytes(name: string, text: string): number {
  if (!/^\d+$/.test(text)) throw new UsageError("agent", `--${name}=${text} is not a number of bytes`);
  return Number(text);
}

function capacity(text: string): Amounts {
  try {
    const value: unknown = JSON.parse(text);
    const amounts = isObject(value) ? amountsOf(value as Record<string, number | string>) : undefined;
    if (amounts !== undefined) return amounts;
  } catch {
    // The error is reported below.
  }

  throw new UsageError("agent", `--capacity=${text} is not a JSON object of integers; use a value such as {"runs":2}`);
}

const variable = (env: Environment, name: string) => needed(`environment variable ${name}`, env[name]);

function needed(name: string, value: string | undefined): string {
  if (value === undefined || value === "") throw new UsageError("agent", `${name} is required`);
  return value;
}
