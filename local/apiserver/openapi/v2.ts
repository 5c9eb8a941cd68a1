/**
 * The OpenAPI v2 document (`/openapi/v2`). kubectl reads it before it sends a `kind: List`, and skips validation for
 * unlisted types. This document lists no types, because the server validates every object in the list. The types are in
 * `/openapi/v3`.
 */
const swagger = "2.0";
const info = { title: "kruntimes local cluster: types are in /openapi/v3", version: "v1" };

/** Encodes a protobuf string or message field of at most 127 ASCII characters. */
const field = (number: number, text: string): string => String.fromCharCode(number * 8 + 2, text.length) + text;

export const openApiV2 = {
  json: { swagger, info, paths: {}, definitions: {} },
  /** Message `openapi.v2.Document` of gnostic, the only form that client-go asks for. */
  protobuf: field(1, swagger) + field(2, field(1, info.title) + field(2, info.version)),
} as const;
