/** How a sandbox is stored as the Run of a session. The name of the Run is the sandbox's ID. */

import { Type } from "@sinclair/typebox";
import { maxE2bNamespaceLength } from "#api/gateway/e2b.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Unnamed } from "#api/meta.ts";
import { deadlineOf, isTerminal } from "#api/runs/spec.ts";
import { checkSchema } from "#api/schema/check.ts";
import { Closed, type Infer } from "#api/schema/contract.ts";
import { MapOf } from "#api/schema/kind.ts";
import { patterns } from "#api/schema/patterns.ts";
import { shouldPause } from "#api/sessions/pausing.ts";
import { sessionRun } from "#sdk/sessions/open.ts";
import { parseJson } from "#util/json.ts";
import { timestamp } from "#util/time.ts";
import { httpError, unsupported } from "./errors.ts";

/** The operator's settings. */
export interface SandboxSettings {
  /** Whether each sandbox gets an isolated Pod. With `IfConfigured`, it does if its Runtime sets `isolatedPods`. */
  readonly isolation: "Pod" | "None" | "IfConfigured";
  /** Whether a sandbox can serve its ports without a token. */
  readonly publicPorts: boolean;
  /** Runtime names by template name. Any other template name is the name of a Runtime. */
  readonly templates: ReadonlyMap<string, string>;
}

export const homeDirectory = "/home/user";
/** The SDKs enable features according to this version of E2B's agent. */
export const envdVersion = "0.6.4";
export const defaultTimeoutSeconds = 300;
/** How long the Run of an ended sandbox remains, so that its status can explain the end. */
const ttlSecondsAfterFinished = 600;

export const sandboxLabel = "e2b.kruntimes.io/sandbox";
/** The chart's admission policy lets the gateway resume only Runs that have this label. */
const autoResumeLabel = "e2b.kruntimes.io/auto-resume";
const detailsAnnotation = "e2b.kruntimes.io/details";

export const Seconds = Type.Integer({ minimum: 0, maximum: 365 * 24 * 3600 });
export const Variables = MapOf(Type.String());
const maxMetadataBytes = 32 * 1024;

/** What E2B reports about a sandbox and a Run has no field for. */
const Details = Type.Object({
  template: Type.String(),
  metadata: Variables,
  /** Milliseconds since the epoch. `creationTimestamp` is too coarse to order sandboxes. */
  createdAt: Type.Integer({ minimum: 0, maximum: 8.64e15 }),
  /** The subject of the creator's tokens, which verifies signed URLs. */
  creator: Type.String(),
  publicPorts: Type.Boolean(),
  encryptedEnvs: Type.Optional(Type.String()),
  /** The timeout after an automatic resume. Absent if requests do not resume the sandbox. */
  autoResumeSeconds: Type.Optional(Seconds),
});

export interface Sandbox extends Infer<typeof Details> {
  readonly run: Run;
}

const Unsupported = Type.Optional(Type.Unknown());

/** Unknown fields are rejected, because a newer SDK may ask for a restriction that must not be ignored. */
export const NewSandbox = Closed({
  templateID: Type.String({ minLength: 1, maxLength: 253 }),
  timeout: Type.Optional(Seconds),
  metadata: Type.Optional(Variables),
  envVars: Type.Optional(Variables),
  autoPause: Type.Optional(Type.Boolean()),
  /** A pause saves only files, whatever this field specifies. */
  autoPauseMemory: Type.Optional(Type.Boolean()),
  autoResume: Type.Optional(Type.Object({ enabled: Type.Optional(Type.Boolean()) })),
  /** Every sandbox requires its access token, whatever this field specifies. */
  secure: Type.Optional(Type.Boolean()),
  allow_internet_access: Type.Optional(Type.Boolean()),
  network: Type.Optional(Type.Object({ allowPublicTraffic: Type.Optional(Type.Boolean()) })),
  mcp: Unsupported,
  cpuCount: Unsupported,
  memoryMB: Unsupported,
  pausedRetentionSeconds: Unsupported,
  iam: Unsupported,
  volumeMounts: Unsupported,
});
type NewSandbox = Infer<typeof NewSandbox>;

/** @throws StatusError 501 */
export function rejectResources(request: { readonly cpuCount?: unknown; readonly memoryMB?: unknown }): void {
  if (request.cpuCount === undefined && request.memoryMB === undefined) return;
  throw unsupported("cpuCount or memoryMB", "set the resources in the Runtime's Pod template");
}

function rejectUnsupported(request: NewSandbox): void {
  const policy = "restrict traffic with a NetworkPolicy for the Runtime";
  const networkOption = Object.keys(request.network ?? {}).find((name) => name !== "allowPublicTraffic");
  rejectResources(request);
  if (request.allow_internet_access === false) throw unsupported("allowInternetAccess: false", policy);
  if (networkOption !== undefined) throw unsupported(`network.${networkOption}`, policy);
  if (request.pausedRetentionSeconds !== undefined) throw unsupported("pausedRetention", "kill the sandbox instead");
  if (request.mcp !== undefined) throw unsupported("mcp", "start your MCP server with a command");
  if (request.iam !== undefined) throw unsupported("iam", "pass credentials in envs");
  if (request.volumeMounts !== undefined)
    throw unsupported("volumeMounts", "mount volumes in the Runtime's Pod template");
}

/** @param digits random hexadecimal digits @throws StatusError 400 */
export function sandboxId(namespace: string, digits: string): string {
  if (namespace.length <= maxE2bNamespaceLength) return `${namespace}-${digits.slice(0, 20)}`;
  throw httpError(
    400,
    `the name of namespace ${namespace} is too long; use at most ${maxE2bNamespaceLength} characters`,
  );
}

/** Returns undefined if the string is not a sandbox ID. */
export const namespaceOf = (id: string): string | undefined => /^([a-z0-9][a-z0-9-]{0,35})-[0-9a-f]{20}$/.exec(id)?.[1];

/** A timeout of zero expires immediately, but a Run's timeout must be positive. */
export const positive = (seconds: number): number => Math.max(seconds, 0.001);

/** @throws StatusError 400, or 501 for an option that kruntimes does not support */
export function sandboxRun(
  request: NewSandbox,
  settings: SandboxSettings,
  {
    id,
    encryptedEnvs,
    ...origin
  }: Pick<Sandbox, "creator" | "createdAt"> & { readonly id: string; readonly encryptedEnvs?: string | undefined },
): Unnamed<Run> {
  rejectUnsupported(request);
  const { templateID: template, metadata = {}, timeout = defaultTimeoutSeconds, network } = request;
  const runtime = settings.templates.get(template) ?? template;
  if (!new RegExp(patterns.subdomain).test(runtime)) {
    throw httpError(400, `template ${JSON.stringify(template)} is not valid; use the name of a Runtime`);
  }

  if (Buffer.byteLength(JSON.stringify(metadata)) > maxMetadataBytes) {
    throw httpError(400, `metadata exceeds the limit of ${maxMetadataBytes} bytes`);
  }

  const publicPorts = network?.allowPublicTraffic ?? true;
  const autoResume = request.autoResume?.enabled;
  const details: Infer<typeof Details> = {
    template,
    metadata,
    publicPorts,
    ...origin,
    ...(encryptedEnvs && { encryptedEnvs }),
    ...(autoResume && { autoResumeSeconds: Math.max(timeout, defaultTimeoutSeconds) }),
  };
  const session = { home: homeDirectory, ...(request.autoPause && { pauseOnTimeout: true }) };
  return sessionRun({
    name: id,
    labels: { [sandboxLabel]: "true", ...(autoResume && { [autoResumeLabel]: "true" }) },
    annotations: { [detailsAnnotation]: JSON.stringify(details) },
    runtime,
    env: { E2B_SANDBOX: "true", E2B_SANDBOX_ID: id, E2B_TEMPLATE_ID: template },
    timeoutSeconds: positive(timeout),
    isolation: settings.isolation === "Pod" ? "Pod" : undefined,
    spec: { ttlSecondsAfterFinished, mode: { session } },
  });
}

/** Returns undefined if the Run is not a sandbox, or has ended or been killed. */
export function sandboxOf(run: Run | undefined): Sandbox | undefined {
  if (run?.spec.mode?.session === undefined || run.metadata.labels?.[sandboxLabel] !== "true") return undefined;
  // Anyone who can edit a Run can add the label, and this API does not check the permission to use a workspace.
  if (run.spec.workspace !== undefined) return undefined;
  if (isTerminal(run.status?.phase) || run.spec.termination !== undefined) return undefined;

  try {
    const details = parseJson(run.metadata.annotations?.[detailsAnnotation] ?? "") as Infer<typeof Details>;
    return checkSchema(Details, details) === undefined ? { ...details, run } : undefined;
  } catch {
    return undefined; // anyone who can edit the Run can damage the annotation
  }
}

/** Whether the sandbox accepts requests. */
export const isRunning = ({ run }: Pick<Sandbox, "run">): boolean => run.status?.phase === "Ready" && !shouldPause(run);

/** Whether the sandbox is running, and its timeout has not expired. */
export const isAlive = (sandbox: Sandbox, now: number): boolean =>
  isRunning(sandbox) && now < (deadlineOf(sandbox.run) ?? Number.POSITIVE_INFINITY);

export const stateOf = ({ run }: Sandbox): "running" | "paused" =>
  run.status?.phase === "Paused" ? "paused" : "running";

/** The fields that every response about a sandbox has. */
export const identityOf = (id: string, template: string) => ({
  sandboxID: id,
  templateID: template,
  alias: template,
  clientID: "kruntimes",
  envdVersion,
});

/** Returns a sandbox as E2B lists it. Its resources belong to the Runtime, and are reported as 0. */
export function describe(sandbox: Sandbox) {
  const { run, metadata, createdAt } = sandbox;
  return {
    ...identityOf(run.metadata.name, sandbox.template),
    metadata,
    state: stateOf(sandbox),
    startedAt: timestamp(createdAt),
    endAt: timestamp(deadlineOf(run) ?? createdAt),
    lifecycle: {
      onTimeout: run.spec.mode?.session?.pauseOnTimeout ? "pause" : "kill",
      autoResume: sandbox.autoResumeSeconds !== undefined,
    },
    ...{ cpuCount: 0, memoryMB: 0, diskSizeMB: 0, pausedRetentionSeconds: null, expiresAt: null },
  };
}
