/** Adapter: MCP clients over HTTP on this machine, each with a sandbox of its own. */
import { createHash, randomUUID, timingSafeEqual } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { StreamableHTTPServerTransport } from "@modelcontextprotocol/sdk/server/streamableHttp.js";
import type { Sandbox } from "./sandbox.ts";
import { createMcpServer } from "./server.ts";

/** Clients at a time; each may hold a session. */
const mostClients = 32;

const digest = (text: string) => createHash("sha256").update(text).digest();

interface McpClient {
  readonly transport: StreamableHTTPServerTransport;
  readonly sandbox: Sandbox;
  /** Requests under way; who is there mostly holds one open, for events. */
  requests: number;
}

export interface McpHttpOptions {
  readonly version: string;
  /** 0 takes a free one. */
  readonly port: number;
  /** Whoever sends it as a bearer token may use sandboxes. */
  readonly token: string;
  readonly createSandbox: () => Sandbox;
}

export interface McpHttpServer {
  readonly url: string;
  /** Sends all clients away and closes their sandboxes. */
  close(): Promise<void>;
}

/** Serves `http://127.0.0.1:PORT/mcp`. Other programs of this machine reach it, and web pages try: so it wants a token. */
export async function serveMcpHttp(options: McpHttpOptions): Promise<McpHttpServer> {
  const wanted = digest(`Bearer ${options.token}`);
  /** In the order of their last requests. */
  const clients = new Map<string, McpClient>();

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const refuse = (code: number, message: string) => {
      response.writeHead(code, { "content-type": "application/json" });
      response.end(JSON.stringify({ jsonrpc: "2.0", error: { code: -32_000, message }, id: null }));
    };
    if (!timingSafeEqual(digest(request.headers.authorization ?? ""), wanted)) return refuse(401, "the token is wrong");
    if (request.url?.split("?")[0] !== "/mcp") return refuse(404, "the address ends with /mcp");
    const id = request.headers["mcp-session-id"];
    if (id !== undefined) {
      const client = clients.get(String(id));
      if (client === undefined) return refuse(404, "this client is not known any more");
      clients.delete(String(id));
      clients.set(String(id), client);
      client.requests++;
      response.once("close", () => client.requests--);
      return client.transport.handleRequest(request, response);
    }
    if (clients.size >= mostClients) {
      // The protocol lets a client leave without saying so.
      const silent = clients.values().find(({ requests }) => requests === 0);
      if (silent === undefined) return refuse(503, `${mostClients} clients are here already`);
      await silent.transport.close();
    }
    const sandbox = options.createSandbox();
    const transport = new StreamableHTTPServerTransport({
      sessionIdGenerator: randomUUID,
      onsessioninitialized: (made) => void clients.set(made, { transport, sandbox, requests: 0 }),
    });
    transport.onclose = () => {
      clients.delete(transport.sessionId ?? "");
      void sandbox.close().catch(() => {}); // its lease ends it
    };
    // The types of the package are not written for exact optional properties.
    await createMcpServer(options.version, sandbox).connect(
      transport as Parameters<ReturnType<typeof createMcpServer>["connect"]>[0],
    );
    await transport.handleRequest(request, response);
  }

  const server = createServer((request, response) => {
    answer(request, response).catch(() => response.destroy());
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(options.port, "127.0.0.1", resolve);
  });
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : options.port;
  return {
    url: `http://127.0.0.1:${port}/mcp`,
    async close() {
      const all = [...clients.values()];
      await Promise.all(all.map(({ transport }) => transport.close()));
      await Promise.all(all.map(({ sandbox }) => sandbox.close().catch(() => {})));
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
