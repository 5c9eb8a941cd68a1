/** The fields of a Runtime that describe one Pod: its workspace volume, its template and its agent. */

import { Type } from "@sinclair/typebox";
import { DataKey, Enum, ListMap, MapOf, ObjectName, Opaque, Quantity } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";

export const ResourceList = (description: string) =>
  Type.Optional(MapOf(Quantity(), { description, maxProperties: 8 }));

/** The core/v1 volume sources that a workspace may use. Kubernetes defines their contents. */
export const workspaceVolumeSources = [
  "emptyDir",
  "persistentVolumeClaim",
  "ephemeral",
  "hostPath",
  "nfs",
  "csi",
  "iscsi",
  "fc",
  "cephfs",
  "rbd",
  "glusterfs",
  "azureDisk",
  "azureFile",
  "awsElasticBlockStore",
  "gcePersistentDisk",
  "cinder",
  "vsphereVolume",
  "portworxVolume",
  "scaleIO",
  "storageos",
  "quobyte",
  "photonPersistentDisk",
  "flexVolume",
  "flocker",
] as const;

const oneAtMost = workspaceVolumeSources.map((name) => `(has(self.${name}) ? 1 : 0)`).join(" + ");

const volumeSource = (name: string) =>
  Type.Optional(Opaque({ description: `The ${name} field of a core/v1 VolumeSource.` }));

export const Workspace = Type.Object(
  Object.fromEntries(workspaceVolumeSources.map((name) => [name, volumeSource(name)])) as Record<
    (typeof workspaceVolumeSources)[number],
    ReturnType<typeof volumeSource>
  >,
  {
    description:
      "Volume to mount at `/workspace`, as a core/v1 VolumeSource. At most one source can be set. Defaults to `emptyDir`.",
    "x-kubernetes-validations": [{ rule: `${oneAtMost} <= 1`, message: "at most one volume source may be set" }],
  },
);

export const Template = Type.Object(
  {
    metadata: Type.Optional(Opaque({ description: "Labels and annotations for the Pods." })),
    spec: Type.Object(
      {
        containers: Type.Array(
          Type.Object(
            {
              name: Type.String({
                description: "Name of the container. The first container must be named `runtime`.",
                minLength: 1,
                maxLength: 63,
              }),
              image: Type.Optional(
                Type.String({ description: "Image of the container.", minLength: 1, maxLength: 2048 }),
              ),
            },
            { "x-kubernetes-preserve-unknown-fields": true },
          ),
          {
            description: "Containers of the Pod. The first container executes Runs and must be named `runtime`.",
            minItems: 1,
            maxItems: 16,
          },
        ),
      },
      { description: "Specification of the Pods, as a core/v1 PodSpec.", "x-kubernetes-preserve-unknown-fields": true },
    ),
  },
  {
    description: "Template for the Runtime's Pods, as a core/v1 PodTemplateSpec.",
    "x-kubernetes-preserve-unknown-fields": true,
  },
);

/**
 * The author of a Runtime must not obtain the agent's token. Many other variables would reveal it, such as
 * NODE_OPTIONS, KUBERNETES_SERVICE_HOST and AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE.
 */
const agentVariables = [
  "HTTPS_PROXY",
  "HTTP_PROXY",
  "NO_PROXY",
  "https_proxy",
  "http_proxy",
  "no_proxy",
  "NODE_EXTRA_CA_CERTS",
] as const;

const AgentKeyRef = (kind: string) =>
  Type.Optional(
    Type.Object(
      { name: ObjectName(`Name of the ${kind}.`), key: DataKey("Key to read.") },
      { description: `Selects a key of a ${kind} in the Runtime's namespace.` },
    ),
  );

const AgentVariable = Type.Object(
  {
    name: Enum(agentVariables, { description: "Name of the variable." }),
    value: Type.Optional(Type.String({ description: "Value of the variable.", maxLength: 32768 })),
    valueFrom: Type.Optional(
      Type.Object(
        { secretKeyRef: AgentKeyRef("Secret"), configMapKeyRef: AgentKeyRef("ConfigMap") },
        {
          description: "Reads the value when the agent starts. Use a Secret for a URL that contains a password.",
          "x-kubernetes-validations": [
            {
              rule: "has(self.secretKeyRef) != has(self.configMapKeyRef)",
              message: "exactly one of secretKeyRef and configMapKeyRef must be set",
            },
          ],
        },
      ),
    ),
  },
  {
    "x-kubernetes-validations": [
      { rule: "!(has(self.value) && has(self.valueFrom))", message: "value and valueFrom are mutually exclusive" },
    ],
  },
);

const AgentMount = Type.Object({
  name: Type.String({
    description: "Name of a `configMap`, `secret` or `projected` volume in the template.",
    maxLength: 63,
    pattern: patterns.label,
  }),
  // Anywhere else, a volume could replace the agent's programs or configuration.
  mountPath: Type.String({
    description: "Directory of the form `/mnt/NAME`.",
    maxLength: 68,
    pattern: patterns.agentMount,
  }),
  readOnly: Type.Optional(
    Type.Boolean({
      description: "The mount is always read-only, so this can only be true.",
      "x-kubernetes-validations": [{ rule: "self", message: "the agent's mounts are always read-only" }],
    }),
  ),
});

export const Agent = Type.Object(
  {
    resources: Type.Optional(
      Type.Object(
        {
          requests: ResourceList("Resource requests of the agent."),
          limits: ResourceList("Resource limits of the agent. Set `cpu` if the namespace has a quota on `limits.cpu`."),
        },
        {
          description:
            "Resources of the agent. Each entry overrides the same entry of the Helm value `agent.resources`.",
        },
      ),
    ),
    env: Type.Optional(
      ListMap(AgentVariable, ["name"], {
        description:
          "Proxy and certificate authorities (CAs) for Git sources and S3. `NODE_EXTRA_CA_CERTS` is the path of a PEM file in one of the `volumeMounts`. Other variables are not allowed, because they could reveal the agent's token.",
        maxItems: agentVariables.length,
      }),
    ),
    volumeMounts: Type.Optional(
      ListMap(AgentMount, ["mountPath"], {
        description: "Volumes of the template to mount in the agent.",
        maxItems: 8,
      }),
    ),
  },
  { description: "Settings of the kruntimes agent container, `runtimed`. A change replaces the Pods." },
);
