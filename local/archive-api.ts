import { archiveRoot } from "#api/archive/api.ts";
import { methodNotAllowed } from "#apiserver/errors.ts";
import type { Extensions } from "#apiserver/extensions.ts";
import { handleArchiveRequest, incompleteListWarning } from "#extension-api/archive/handler.ts";
import { archiveOpenApi, archiveOpenApiKey } from "#extension-api/archive/openapi.ts";
import type { ArchiveReader } from "#extension-api/archive/reader.ts";
import type { Clock } from "#system/ports.ts";

/** Serves the Archive API of a local cluster, with the same routes as on Kubernetes. */
export function localArchiveApi(reader: ArchiveReader, clock: Clock): Extensions {
  const reject = () => Promise.reject(methodNotAllowed());
  return {
    [archiveRoot]: {
      handle: (request) => handleArchiveRequest(reader, request, clock),
      watch: reject,
      lines: reject,
      openApi: { [archiveOpenApiKey]: archiveOpenApi },
      warningFor: incompleteListWarning,
    },
  };
}
