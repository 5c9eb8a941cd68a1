import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js";
import { z } from "zod";
import type { Sandbox } from "./sandbox.ts";

/** Characters of one stream or file that a model gets at once; the middle of more is left out. */
const mostText = 50_000;

function short(text: string): string {
  if (text.length <= mostText) return text;
  const half = mostText / 2;
  return `${text.slice(0, half)}\n... ${text.length - mostText} characters left out ...\n${text.slice(-half)}`;
}

const told = (text: string, isError = false) => ({ content: [{ type: "text" as const, text }], isError });

/** The tools of a sandbox for language-model agents. An error of a tool is an answer that the model reads. */
export function createMcpServer(version: string, sandbox: Sandbox): McpServer {
  const server = new McpServer(
    { name: "kruntimes", version },
    { instructions: "A sandbox with a shell. Files stay between commands, and are gone when the client leaves." },
  );
  const path = z.string().describe("relative to the directory of the sandbox");
  server.registerTool(
    "run_command",
    {
      title: "Run a command",
      description: "Runs a text in the shell of the sandbox, and gives exit code, standard output and standard error.",
      inputSchema: {
        command: z.string().min(1),
        directory: path.optional(),
        input: z.string().optional().describe("standard input"),
        timeoutSeconds: z.number().positive().max(86_400).optional(),
      },
    },
    async ({ command, directory, input, timeoutSeconds }, { signal }) => {
      const timeoutMs = timeoutSeconds === undefined ? undefined : Math.ceil(timeoutSeconds * 1000);
      const options = { directory, input, timeoutMs, signal };
      const { exitCode, stdout, stderr, message } = await sandbox.use((session) => session.exec(command, options));
      const parts = [`exit code ${exitCode}${message === undefined ? "" : `: ${message}`}`];
      if (stdout !== "") parts.push(`standard output:\n${short(stdout)}`);
      if (stderr !== "") parts.push(`standard error:\n${short(stderr)}`);
      return told(parts.join("\n"), exitCode !== 0);
    },
  );
  server.registerTool(
    "write_file",
    {
      title: "Write a file",
      description: "Writes a text file, with its directories.",
      inputSchema: { path, content: z.string(), append: z.boolean().optional().describe("add it to what is there") },
    },
    async ({ path: file, content, append = false }) => {
      await sandbox.use((session) => session.writeFile(file, content, { append }));
      return told(`wrote ${file}`);
    },
  );
  server.registerTool(
    "read_file",
    {
      title: "Read a file",
      description: `Reads a text file; of one with more than ${mostText} bytes, the part from offset on.`,
      inputSchema: { path, offset: z.number().int().min(0).optional().describe("in bytes") },
      annotations: { readOnlyHint: true },
    },
    async ({ path: file, offset = 0 }) => {
      const range = { offset, length: mostText + 1 };
      const bytes = Buffer.concat(await sandbox.use((session) => Array.fromAsync(session.readStream(file, range))));
      const rest = bytes.length > mostText ? `\n... it goes on at offset ${offset + mostText}` : "";
      return told(bytes.toString("utf8", 0, mostText) + rest);
    },
  );
  server.registerTool(
    "list_files",
    {
      title: "List files",
      description: "Lists a directory.",
      inputSchema: { path: path.optional() },
      annotations: { readOnlyHint: true },
    },
    async ({ path: directory = "." }) => {
      const lines = await sandbox.use(async (session) => {
        const all: string[] = [];
        for await (const { name, kind, sizeBytes } of session.listFiles(directory)) {
          all.push(kind === "Directory" ? `${name}/` : `${name} (${sizeBytes} bytes)`);
          if (all.length === 1000) return [...all, "... and more"];
        }
        return all;
      });
      return told(lines.length === 0 ? "no files" : lines.join("\n"));
    },
  );
  return server;
}
