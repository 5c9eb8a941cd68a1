import { type Static, Type } from "@sinclair/typebox";
import type { KubeObject } from "../meta.ts";
import { immutable, LabelName, ObjectName } from "../schema/kind.ts";
import { ArtifactRef } from "./artifact-ref.ts";

export const SessionSnapshotSpec = Type.Object(
  {
    runtime: LabelName("Name of the Runtime whose artifact store holds the files."),
    session: ObjectName("Name of the session whose files were saved."),
    ref: ArtifactRef,
    ttlSeconds: Type.Optional(
      Type.Integer({
        description: "Number of seconds after its creation before the snapshot is deleted. If not set, it is kept.",
        minimum: 0,
        format: "int32",
      }),
    ),
  },
  {
    description: "Location of the saved files, and how long to keep them.",
    "x-kubernetes-validations": immutable("runtime", "session", "ref"),
  },
);
export type SessionSnapshotSpec = Static<typeof SessionSnapshotSpec>;

/** A snapshot is created after its files are stored, so it has no status. */
export interface SessionSnapshot extends KubeObject {
  readonly spec: SessionSnapshotSpec;
}
