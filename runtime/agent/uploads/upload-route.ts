import type { IncomingMessage, ServerResponse } from "node:http";
import { errorMessage } from "#api/error-message.ts";
import type { ApiStatus } from "#api/meta.ts";
import { agentUploadPath, maxUploadRequestBytes, type UploadRequest } from "#api/upload-api.ts";
import { readAll } from "#files/bytes.ts";
import { failure } from "#kube/transport.ts";
import { ArtifactInvalidError, type ArtifactStore, isRetryable } from "#stores/port.ts";
import { receiveUpload } from "#stores/uploads.ts";

/**
 * Serves the requests of the Upload API that the run-extension-api has authorized and validated.
 * @returns false for any other request
 */
export function answerUpload(request: IncomingMessage, response: ServerResponse, store: ArtifactStore): boolean {
  if (request.method !== "POST" || request.url !== agentUploadPath) return false;
  const send = (code: number, body: object) =>
    response.writeHead(code, { "content-type": "application/json" }).end(JSON.stringify(body));
  receive(request, store).then(
    (answer) => send(200, answer),
    (error: unknown) => {
      const status = statusOf(error);
      send(status.code, status);
    },
  );
  return true;
}

async function receive(request: IncomingMessage, store: ArtifactStore): Promise<object> {
  if (!(Number(request.headers["content-length"]) <= maxUploadRequestBytes)) {
    throw new ArtifactInvalidError(`the request must have a Content-Length of at most ${maxUploadRequestBytes}`);
  }
  return receiveUpload(store, JSON.parse((await readAll(request)).toString()) as UploadRequest);
}

function statusOf(error: unknown): ApiStatus {
  const message = errorMessage(error);
  if (error instanceof ArtifactInvalidError) return failure(400, "BadRequest", message);
  return isRetryable(error) ? failure(503, "ServiceUnavailable", message) : failure(500, "InternalError", message);
}
