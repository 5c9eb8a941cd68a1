import { type Static, Type } from "@sinclair/typebox";
import { Enum, ObjectName, RelativePath, Time } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";

/** The location of an artifact. Having a reference does not grant access to the artifact. */
export const ArtifactRef = Type.Object(
  {
    name: Type.String({ description: "File name of the artifact.", minLength: 1, maxLength: 255 }),
    driver: Enum(["Filesystem", "S3"], { description: "Type of the store that holds the artifact." }),
    type: Enum(["File", "Directory"], {
      description: "Whether the artifact is a file or a directory. A directory is stored as a tar.gz archive.",
    }),
    location: Type.Object(
      {
        filesystem: Type.Optional(
          Type.Object(
            {
              path: RelativePath("Path of the artifact, relative to the root of the store."),
              volumeClaimName: Type.Optional(ObjectName("Name of the PersistentVolumeClaim that holds the store.")),
            },
            { description: "Location of the artifact in a filesystem store." },
          ),
        ),
        s3: Type.Optional(
          Type.Object(
            {
              bucket: Type.String({ description: "Name of the bucket.", minLength: 1, maxLength: 255 }),
              key: Type.String({ description: "Key of the object.", minLength: 1, maxLength: 4096 }),
            },
            { description: "Location of the artifact in an S3 store." },
          ),
        ),
      },
      {
        description: "Where the artifact is stored. Exactly one field must be set, and it must match `driver`.",
        "x-kubernetes-validations": [
          { rule: "has(self.filesystem) != has(self.s3)", message: "exactly one of filesystem and s3 must be set" },
        ],
      },
    ),
    sizeBytes: Type.Integer({ description: "Size of the stored artifact in bytes.", minimum: 0, format: "int64" }),
    digest: Type.String({
      description: "SHA-256 digest of the stored artifact.",
      maxLength: 71,
      pattern: patterns.digest,
    }),
    contentType: Type.Optional(Type.String({ description: "Media type of the artifact.", maxLength: 255 })),
    executable: Type.Optional(
      Type.Boolean({
        description: "Whether the file was executable. The executable bit is restored when the artifact is downloaded.",
      }),
    ),
    modifiedAt: Type.Optional(Time("Modification time of the file. It is restored when the artifact is downloaded.")),
    createdAt: Type.Optional(Time("Time at which the artifact was stored.")),
    runAttempt: Type.Optional(
      Type.Integer({ description: "Attempt of the top-level WorkflowRun that produced the artifact.", minimum: 1 }),
    ),
    retentionSeconds: Type.Optional(
      Type.Integer({
        description:
          "Number of seconds after which the artifact expires, from the end of its top-level WorkflowRun, or of its Run if that is not a step. If absent, the artifact is kept as long as the run.",
        minimum: 1,
        format: "int64",
      }),
    ),
  },
  {
    description: "Reference to a stored artifact.",
    "x-kubernetes-validations": [
      {
        rule: "self.driver == 'Filesystem' ? has(self.location.filesystem) : has(self.location.s3)",
        message: "location must match driver",
      },
    ],
  },
);
export type ArtifactRef = Static<typeof ArtifactRef>;
