/**
 * The Upload API, which stores content that is too large for a spec in a Runtime's artifact store. Shared by the
 * servers and their clients.
 *
 * An upload is addressed by its digest and is sent in parts, because neither the API server nor the gateway forwards a
 * large or slow request. Every request is idempotent, and any agent of the store can handle it.
 */

import { type Static, Type } from "@sinclair/typebox";
import { ArtifactRef } from "../kinds/artifact-ref.ts";
import { Enum } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";

export const uploadsGroup = "uploads.kruntimes.io";
export const uploadsVersion = "v1alpha1";
export const uploadsRoot = `/apis/${uploadsGroup}`;

export const maxUploadBytes = 64 * 1024 * 1024;
/** The size of every part except the last. In base64, a part fits in the gateway's default limit for a request body. */
export const uploadPartBytes = 512 * 1024;
const maxPartLength = Math.ceil(uploadPartBytes / 3) * 4;
/** The maximum size of a request as JSON, in bytes. */
export const maxUploadRequestBytes = maxPartLength + 1024;

const path = (namespace: string, runtime: string) =>
  `namespaces/${encodeURIComponent(namespace)}/runtimes/${encodeURIComponent(runtime)}/upload`;

/** The path to which an {@link UploadRequest} is posted on the API server. */
export const uploadPath = (namespace: string, runtime: string): string =>
  `${uploadsRoot}/${uploadsVersion}/${path(namespace, runtime)}`;

/** The path to which an {@link UploadRequest} is posted on the gateway. */
export const gatewayUploadPath = (namespace: string, runtime: string): string => `/v1/${path(namespace, runtime)}`;

/** The path to which the run-extension-api passes an {@link UploadRequest} on an agent. */
export const agentUploadPath = "/uploads";

export const UploadRef = Type.Object(
  {
    digest: Type.String({
      description: "SHA-256 digest of the content.",
      maxLength: 71,
      pattern: patterns.digest,
    }),
    sizeBytes: Type.Integer({ description: "Size of the content in bytes.", minimum: 1, maximum: maxUploadBytes }),
  },
  { description: "Reference to content that was uploaded to the artifact store from this namespace." },
);
export type UploadRef = Static<typeof UploadRef>;

export const UploadRequest = Type.Object(
  {
    ...UploadRef.properties,
    sizeBytes: Type.Integer({
      description: "Size of the content in bytes. Empty content is stored without any `part`.",
      minimum: 0,
      maximum: maxUploadBytes,
    }),
    purpose: Type.Optional(
      Enum(["WorkflowSource"], {
        description: "Set this field in every request of an upload that becomes the `source.artifact` of a Workflow.",
      }),
    ),
    part: Type.Optional(
      Type.Object(
        {
          offset: Type.Integer({
            description: "Position of the part in the content.",
            minimum: 0,
            multipleOf: uploadPartBytes,
          }),
          data: Type.String({
            description: `The ${uploadPartBytes} bytes at the offset, or the rest of the content, in base64.`,
            maxLength: maxPartLength,
          }),
        },
        {
          description: "One part of the content. Omit it to ask whether the content is already stored.",
          additionalProperties: false,
        },
      ),
    ),
  },
  { additionalProperties: false },
);
export type UploadRequest = Static<typeof UploadRequest>;

export const UploadResponse = Type.Object({
  nextOffset: Type.Integer({
    description: "Offset of the part to send next. It equals `sizeBytes` when the content is stored and verified.",
    minimum: 0,
  }),
  stored: Type.Optional(
    Type.Object(
      { driver: ArtifactRef.properties.driver, location: ArtifactRef.properties.location },
      {
        description:
          "Where the content is, for an artifact reference. Only set if the request has no `part` and the content is stored.",
      },
    ),
  ),
});
export type UploadResponse = Static<typeof UploadResponse>;
