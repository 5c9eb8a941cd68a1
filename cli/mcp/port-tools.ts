import type { McpServer, ServerContext } from "@modelcontextprotocol/server";
import { z } from "zod";
import { maxPort } from "#api/sessions/port-protocol.ts";
import type { SessionPorts } from "#sdk/sessions/ports.ts";

type Use = <T>(context: ServerContext, activity: string, work: (session: SessionPorts) => Promise<T>) => Promise<T>;

/** Adds the tool with which a model shows its user a web server that runs in the sandbox. */
export function addPortTools(server: McpServer, use: Use): void {
  server.registerTool(
    "get_port_url",
    {
      title: "Get a URL for a port",
      description:
        "Returns a URL at which the user can open a web server that runs in the sandbox. The URL is valid for one hour. " +
        "Anyone who has the URL can reach the server, so give it only to the user. Inside the sandbox, use 127.0.0.1 instead.",
      inputSchema: z.object({ port: z.number().int().min(1).max(maxPort).describe("port of the server") }),
    },
    async ({ port }, context) => {
      const { url } = await use(context, "requesting the URL", (session) => session.portUrl(port));
      return { content: [{ type: "text", text: url }], isError: false };
    },
  );
}
