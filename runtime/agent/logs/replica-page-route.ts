import type { IncomingMessage, ServerResponse } from "node:http";
import { agentReplicaPagePath } from "#api/functions/past-replicas.ts";
import { errorMessage } from "#util/error-message.ts";

const form = new RegExp(`^${agentReplicaPagePath("([A-Za-z0-9-]+)", "(replicas-[0-9a-f]{32})")}$`);

/** Returns the content of a page that belongs to the Function, or undefined if there is no such page. */
export type ReadReplicaPage = (functionUid: string, name: string) => Promise<string | undefined>;

/**
 * Serves the records of a Function's deleted replicas, so that the run-extension-api needs no permission to read
 * ControllerRevisions. Errors are plain text.
 *
 * @returns false for any other request
 */
export function serveReplicaPage(request: IncomingMessage, response: ServerResponse, read: ReadReplicaPage): boolean {
  const [, functionUid, name] = form.exec(request.url ?? "") ?? [];
  if (functionUid === undefined || name === undefined || request.method !== "GET") return false;

  read(functionUid, name).then(
    (page) => response.writeHead(page === undefined ? 404 : 200).end(page),
    (error: unknown) => response.writeHead(503).end(errorMessage(error)),
  );
  return true;
}
