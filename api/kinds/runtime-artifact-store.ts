/** The `spec.artifactStore` of a Runtime: where its Pods store data, and for how long. */

import { type Static, Type } from "@sinclair/typebox";
import { Enum, ObjectName } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";

export const ArtifactStore = Type.Object(
  {
    driver: Enum(["Filesystem", "S3"], { description: "Type of the artifact store." }),
    filesystem: Type.Optional(
      Type.Object(
        {
          volumeClaimName: ObjectName(
            "Name of the PersistentVolumeClaim that holds the artifacts. Runtimes that exchange artifacts must use the same claim.",
          ),
        },
        { description: "Stores artifacts in a directory on a volume." },
      ),
    ),
    s3: Type.Optional(
      Type.Object(
        {
          bucket: Type.String({
            description: "Name of the bucket.",
            minLength: 1,
            maxLength: 255,
            pattern: patterns.bucket,
          }),
          prefix: Type.Optional(Type.String({ description: "Prefix for all object keys.", maxLength: 1024 })),
          region: Type.Optional(
            Type.String({ description: "Region of the bucket. Defaults to `us-east-1`.", maxLength: 128 }),
          ),
          endpoint: Type.Optional(
            Type.String({ description: "URL of an S3-compatible server. Defaults to AWS.", maxLength: 2048 }),
          ),
          forcePathStyle: Type.Optional(
            Type.Boolean({
              description:
                "If true, the bucket name is sent in the URL path instead of the host name. Defaults to true if `endpoint` is set.",
            }),
          ),
          credentialsSecretName: Type.Optional(
            ObjectName(
              "Name of a Secret with the keys `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and, optionally, `AWS_SESSION_TOKEN`. It is mounted only into the kruntimes agent container. If not set, the Pod's identity is used.",
            ),
          ),
          caBundle: Type.Optional(
            Type.String({
              description:
                "PEM certificates of the certificate authorities (CAs) to trust for the endpoint. Defaults to the publicly trusted CAs.",
              maxLength: 32768,
            }),
          ),
          uploadPartSize: Type.Optional(
            Type.Integer({
              description: "Size of each part of a multipart upload, in bytes. Defaults to 5 MiB.",
              minimum: 5242880,
              format: "int64",
            }),
          ),
          uploadConcurrency: Type.Optional(
            Type.Integer({
              description:
                "Number of parts to upload at the same time. A Pod runs up to four transfers, and each uses about 2 × `uploadPartSize` × `uploadConcurrency` of memory, so increase `agent.resources` with either field. Defaults to 2.",
              minimum: 1,
              maximum: 64,
            }),
          ),
        },
        { description: "Stores artifacts in an S3 bucket." },
      ),
    ),
    artifactRetention: Type.Optional(
      Type.String({
        description:
          "How long new artifacts are kept after their run has finished, in hours, minutes or seconds, such as `168h`. Steps can override it with `retention-days`. By default, artifacts are kept as long as their run, and the `retention-days` input of `actions/upload-artifact` is ignored.",
        pattern: patterns.singleUnitDuration,
        maxLength: 6,
      }),
    ),
    maxArtifactBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes in one artifact, up to 128 GiB. A directory is measured compressed. The artifacts of one Run, and an unpacked directory, can have twice this size or 10 GiB, whichever is more. Defaults to 4 GiB.",
        minimum: 1,
        maximum: 128 * 1024 ** 3,
        format: "int64",
      }),
    ),
    cacheBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the compressed caches of this namespace can use in the store. The least recently used entries are deleted when the limit is exceeded. If 0, this Runtime keeps no caches in the store. Defaults to 2 GiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
    installationBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the compressed installations of dependencies in this namespace can use in the store. The least recently used installations are deleted when the limit is exceeded, unless an unfinished run or a saved workspace needs them. If 0, each Pod of this Runtime installs separately. Defaults to 2 GiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
    failedJobBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the saved files of failed jobs in this namespace can use in the store. A job whose files do not fit loses them with its Pod. If 0, this Runtime saves no failed jobs. Has no effect without `saveWorkspaces`. Defaults to 2 GiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
    logBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the compressed logs of this namespace can use in the store. The oldest logs are deleted when the limit is exceeded. If 0, this Runtime stores no logs. Defaults to 256 MiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
  },
  {
    description: "Where artifacts are stored. Runtimes that exchange artifacts must use the same store.",
    "x-kubernetes-validations": [
      {
        rule: "self.driver == 'Filesystem' ? (has(self.filesystem) && !has(self.s3)) : (has(self.s3) && !has(self.filesystem))",
        message: "exactly one of filesystem and s3 must be set, and it must match driver",
      },
    ],
  },
);
export type ArtifactStoreSpec = Static<typeof ArtifactStore>;
