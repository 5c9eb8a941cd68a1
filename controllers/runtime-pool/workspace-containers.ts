/** Adds the containers that a workspace specifies to the template of its dedicated Pod. */
import type { PodService, WorkspacePod } from "#api/kinds/persistent-workspace.ts";
import { annotations } from "#api/labels.ts";
import { podContainers, servicePrefix } from "#api/pod-layout.ts";
import type { Container, PodTemplateSpec } from "#kube/builtin.ts";

/** The workspace chooses only images, variables and health checks. All access to the node and to volumes comes from the Runtime. */
export function withContainers(
  { metadata, spec }: PodTemplateSpec,
  { image, services = [] }: WorkspacePod,
): PodTemplateSpec {
  const runtime = spec.containers.find(({ name }) => name === podContainers.runtime);
  const aliases = [...((spec.hostAliases ?? []) as { readonly ip: string; readonly hostnames?: string[] }[])];
  const loopback = aliases.find(({ ip }) => ip === "127.0.0.1");
  const hostnames = [...(loopback?.hostnames ?? []), ...services.map(({ name }) => name)];
  return {
    ...(metadata && { metadata: withoutCloudRole(metadata, services) }),
    spec: {
      ...spec,
      containers: [
        ...spec.containers.map((one) => (one === runtime && image !== undefined ? withImage(one, image) : one)),
        ...services.map((service) => serviceContainer(service, runtime)),
      ],
      ...(services.length > 0 && {
        hostAliases: [...aliases.filter((alias) => alias !== loopback), { ip: "127.0.0.1", hostnames }],
      }),
    },
  };
}

type Metadata = NonNullable<PodTemplateSpec["metadata"]>;

/** EKS gives the agent's role, which can use the artifact store, to every container that the annotation does not list. */
function withoutCloudRole(metadata: Metadata, services: readonly PodService[]): Metadata {
  const listed = metadata.annotations?.[annotations.skipContainers];
  if (listed === undefined) return metadata;
  const skipped = [listed, ...services.map(({ name }) => servicePrefix + name)].filter(Boolean).join(",");
  return { ...metadata, annotations: { ...metadata.annotations, [annotations.skipContainers]: skipped } };
}

/** The template's probes, hook and interpreter belong to the Runtime's own image. */
function withImage(container: Container, image: string): Container {
  const { startupProbe: _startup, readinessProbe: _readiness, livenessProbe: _liveness, ...rest } = container;
  const { postStart: _hook, ...lifecycle } = (container.lifecycle ?? {}) as Record<string, unknown>;
  const args = (container.args ?? []).filter((arg) => !/^--(interpreter|command)=/.test(arg));
  return { ...rest, image, lifecycle, args: [...args, "--command=sh"] };
}

/** Kubernetes expands `$(NAME)` in variables and in the commands of probes. */
const literal = (text: string): string => text.replaceAll("$", "$$$$");

/** Services are regular containers, so they start at the same time and can depend on each other. */
function serviceContainer(service: PodService, runtime: Container | undefined): Container {
  const { name, image, env = [], healthCommand, healthDelaySeconds = 0 } = service;
  const amounts = (all: Record<string, string> = {}) =>
    Object.fromEntries(Object.entries(all).filter(([key]) => ["cpu", "memory", "ephemeral-storage"].includes(key)));
  const hasSecrets = env.some(({ secretKeyRef }) => secretKeyRef !== undefined);
  return {
    name: servicePrefix + name,
    image,
    ...(runtime?.imagePullPolicy !== undefined && { imagePullPolicy: runtime.imagePullPolicy }),
    env: env.map(({ name, value = "", secretKeyRef }) =>
      secretKeyRef === undefined ? { name, value: literal(value) } : { name, valueFrom: { secretKeyRef } },
    ),
    resources: { requests: amounts(runtime?.resources?.requests), limits: amounts(runtime?.resources?.limits) },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
    // The end of the log becomes the message of the workspace, in which nothing could mask a secret.
    terminationMessagePolicy: hasSecrets ? "File" : "FallbackToLogsOnError",
    ...(healthCommand !== undefined && {
      startupProbe: {
        exec: { command: ["sh", "-c", literal(healthCommand)] },
        initialDelaySeconds: healthDelaySeconds,
        periodSeconds: 1,
        timeoutSeconds: 30,
        // The workspace gives up first, so that the service is not restarted.
        failureThreshold: 3600,
      },
    }),
  };
}
