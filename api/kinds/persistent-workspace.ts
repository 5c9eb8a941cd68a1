import { type Static, Type } from "@sinclair/typebox";
import type { Resource } from "../meta.ts";
import {
  Conditions,
  Enum,
  immutable,
  LabelName,
  ListMap,
  MapOf,
  ObjectName,
  ObservedGeneration,
  Quantity,
  reasonAndMessage,
  Time,
} from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { archivePattern } from "../workspaces/archive.ts";
import { HistoryFields } from "./history.ts";
import { KeyRef } from "./run-inputs.ts";

export const workspacePhases = ["Pending", "Bound", "Lost", "Released"] as const;

const Image = (description: string) => Type.String({ description, maxLength: 512, pattern: patterns.image });

const ServiceVariable = Type.Object({
  name: Type.String({ description: "Name of the variable.", maxLength: 256, pattern: patterns.containerVariable }),
  value: Type.Optional(Type.String({ description: "Value of the variable.", maxLength: 32768 })),
  secretKeyRef: Type.Optional(
    KeyRef("Reads the value from a Secret instead. The Secret must be listed in the Runtime's `spec.secrets`."),
  ),
});

const PodService = Type.Object({
  name: Type.String({
    description: "Host name of the service. Its container is named `service-NAME`.",
    maxLength: 55,
    pattern: patterns.label,
  }),
  image: Image("Image of the service. It runs with its default command."),
  env: Type.Optional(
    ListMap(ServiceVariable, ["name"], { description: "Environment variables of the service.", maxItems: 128 }),
  ),
  healthCommand: Type.Optional(
    Type.String({
      description: "Shell command that must succeed in the service's container before the workspace is bound.",
      maxLength: 8192,
    }),
  ),
  healthDelaySeconds: Type.Optional(
    Type.Integer({ description: "Number of seconds before the first health check.", minimum: 0, maximum: 60 }),
  ),
  runAsUser: Type.Optional(
    Type.Integer({
      description:
        "User ID of the service. Defaults to the image's user if the Runtime allows sudo, and otherwise to the database's user in an official database image, or to the Pod's user.",
      minimum: 1,
      maximum: 2 ** 31 - 1,
    }),
  ),
  runAsGroup: Type.Optional(
    Type.Integer({ description: "Group ID of the service.", minimum: 0, maximum: 2 ** 31 - 1 }),
  ),
});
export type PodService = Static<typeof PodService>;

const WorkspacePod = Type.Object(
  {
    image: Type.Optional(
      Image("Image in which Runs execute, instead of the Runtime's image. Scripts without a `#!` line run with `sh`."),
    ),
    requests: Type.Optional(
      MapOf(Quantity(), {
        description:
          "Resources of the container in which Runs execute, up to the Runtime's `isolatedPods.maxResources`. A resource that is not listed there must fit into the Runtime's capacity. The Runs of the workspace do not need to request them again.",
        maxProperties: 8,
      }),
    ),
    services: Type.Optional(
      ListMap(PodService, ["name"], { description: "Containers that run next to the Runs.", maxItems: 16 }),
    ),
  },
  {
    description:
      "Containers of the workspace's Pod. Requires the mode `DedicatedPod`, and images that the Runtime lists in `isolatedPods.allowedImages`.",
  },
);
export type WorkspacePod = Static<typeof WorkspacePod>;

export const WorkspaceArchive = (description: string) =>
  Type.String({ description, maxLength: 200, pattern: archivePattern.source });

export const SaveReason = () =>
  Enum(["Requested", "NodeDrain", "Rollout", "PodDeletion"], {
    description:
      "Why the workspace is saved. `Requested` stands for `spec.save`, which is also set after a long wait at a gate. `Rollout` includes scale-downs.",
  });

const WorkspaceSave = Type.Object(
  {
    reason: SaveReason(),
    request: Type.Optional(
      Type.String({ description: "ID of the save. While it is set, no Run starts in the workspace.", maxLength: 96 }),
    ),
    time: Time("Time at which the save was requested, succeeded or failed."),
    archive: Type.Optional(WorkspaceArchive("Identifies the saved files. Set when the save has succeeded.")),
    image: Type.Optional(Type.String({ description: "Image of the workspace's Pod.", maxLength: 2048 })),
    budgetBytes: Type.Optional(
      Type.Integer({
        description: "The Runtime's `failedJobBudgetBytes`. Set if the files belong to a failed job.",
        minimum: 1,
        format: "int64",
      }),
    ),
    error: Type.Optional(Type.String({ description: "Why the latest attempt to save failed.", maxLength: 1024 })),
    failures: Type.Optional(Type.Integer({ description: "Number of failed attempts to save.", minimum: 1 })),
  },
  {
    description:
      "Progress of saving the workspace to the artifact store. It is removed, and the Runs continue, if the workspace stays on its Pod, for example because you uncordon the node.",
  },
);
export type WorkspaceSave = Static<typeof WorkspaceSave>;

export const PersistentWorkspaceSpec = Type.Object(
  {
    runtime: LabelName("Name of the Runtime whose workspace volume holds the directory."),
    mode: Type.Optional(
      Enum(["RuntimePodLocal", "DedicatedPod"], {
        description:
          "How the workspace is stored. `RuntimePodLocal` is a directory on one of the Runtime's shared Pods. `DedicatedPod` is a directory on an unused Pod from `isolatedPods`, which is deleted with the workspace. It gets that Pod when a Run first refers to it, and requires permission to create Runs.",
        default: "RuntimePodLocal",
      }),
    ),
    bindingMode: Type.Optional(
      Enum(["Immediate", "WaitForFirstRun"], {
        description:
          "When the workspace gets its Pod. `Immediate`, the default, selects a ready Pod by a hash of the workspace's UID. `WaitForFirstRun` selects a Pod with free capacity for the workspace's first Run, and requires the mode `RuntimePodLocal`.",
      }),
    ),
    pod: Type.Optional(WorkspacePod),
    save: Type.Optional(
      Type.Boolean({
        description:
          "If true, the workspace is saved when its running Runs have finished. New Runs wait, and the workspace no longer keeps its Pod. If you set this to false while the Pod exists, the save is discarded and the Runs continue. Requires the `use` permission, and `saveWorkspaces` in the Runtime.",
      }),
    ),
    restoreFrom: Type.Optional(
      Type.Object(
        {
          name: ObjectName("Name of the saved workspace. It must have the same Runtime."),
          archive: WorkspaceArchive("The value of `status.save.archive` in the saved workspace."),
        },
        {
          description:
            "Fills the workspace with the files of a saved workspace, for which you need the `use` permission.",
        },
      ),
    ),
    ttlSecondsAfterUnused: Type.Optional(
      Type.Integer({
        description:
          "Number of seconds for which the workspace can be unused before it is deleted. If not set, it is never deleted automatically.",
        minimum: 0,
        format: "int32",
      }),
    ),
    cleanupPolicy: Type.Optional(
      Enum(["DeleteAfterTTL", "Retain"], {
        description: "Whether the workspace is deleted when its TTL expires. `Retain` disables automatic deletion.",
        default: "DeleteAfterTTL",
      }),
    ),
  },
  {
    description:
      "Desired state of the workspace, a directory that several Runs share. A workspace does not isolate its users, so they must trust each other.",
    "x-kubernetes-validations": [
      ...immutable("runtime", "mode", "bindingMode", "pod", "restoreFrom"),
      {
        rule: "!has(self.bindingMode) || self.bindingMode == 'Immediate' || self.mode == 'RuntimePodLocal'",
        message: "WaitForFirstRun requires the mode RuntimePodLocal",
        fieldPath: ".bindingMode",
      },
      {
        rule: "!has(self.pod) || self.mode == 'DedicatedPod'",
        message: "pod requires the mode DedicatedPod",
        fieldPath: ".pod",
      },
    ],
  },
);
export type PersistentWorkspaceSpec = Static<typeof PersistentWorkspaceSpec>;

export const PersistentWorkspaceStatus = Type.Object(
  {
    phase: Enum(workspacePhases, {
      description:
        "Current phase of the workspace. It is `Bound` while it has a Pod, even if that Pod is not ready. `Lost` is permanent. A deleted workspace is `Released`, which lets its running Runs finish, but accepts no new Runs.",
    }),
    observedGeneration: ObservedGeneration(),
    ...reasonAndMessage,
    runtime: Type.Optional(
      Type.String({ description: "Name of the Runtime to which the workspace was bound.", maxLength: 63 }),
    ),
    boundPod: Type.Optional(Type.String({ description: "Name of the Pod that holds the directory.", maxLength: 253 })),
    boundPodUID: Type.Optional(
      Type.String({ description: "UID of the bound Pod. It cannot change once it is set.", maxLength: 64 }),
    ),
    path: Type.Optional(Type.String({ description: "Path of the directory in the Pod.", maxLength: 4096 })),
    boundTime: Type.Optional(
      Time("Time at which the workspace was bound. Until a Run uses the workspace, the TTL counts from this time."),
    ),
    lastUsedTime: Type.Optional(Time("Time at which the last Run that used the workspace finished.")),
    activeRuns: Type.Optional(
      Type.Integer({ description: "Number of unfinished Runs that refer to the workspace.", minimum: 0 }),
    ),
    save: Type.Optional(WorkspaceSave),
    restoreTime: Type.Optional(
      Time("Time at which the files of `spec.restoreFrom` were restored. Runs wait until then."),
    ),
    ...HistoryFields(),
    conditions: Type.Optional(Conditions()),
  },
  {
    description: "Observed state of the workspace, including its Pod and its usage.",
    default: { phase: "Pending" },
    "x-kubernetes-validations": [
      {
        rule: "!has(oldSelf.boundPodUID) || (has(self.boundPodUID) && self.boundPodUID == oldSelf.boundPodUID)",
        message: "boundPodUID cannot be changed",
        fieldPath: ".boundPodUID",
      },
    ],
  },
);
export type PersistentWorkspaceStatus = Static<typeof PersistentWorkspaceStatus>;

export interface PersistentWorkspace extends Resource<PersistentWorkspaceSpec, PersistentWorkspaceStatus> {}
