/** An HTTP error with a JSON-RPC body, which is where MCP clients look for the message. */
export function errorResponse(status: number, message: string): Response {
  return Response.json({ jsonrpc: "2.0", error: { code: -32_000, message }, id: null }, { status });
}
