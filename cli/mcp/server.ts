import { McpServer, type ServerContext } from "@modelcontextprotocol/server";
import { z } from "zod";
import { describeWaiting } from "#sdk/sessions/opening.ts";
import type { Session } from "#sdk/sessions/session.ts";
import type { Clock } from "#system/ports.ts";
import { listDirectory, writeText } from "./files.ts";
import { addPortTools } from "./port-tools.ts";
import { addProcessTools } from "./processes.ts";
import { reportProgress } from "./progress.ts";
import { maxPageBytes, readForModel } from "./read-file.ts";
import { describeCodeFailure, runCode, runCodeTool } from "./run-code.ts";
import { commandArguments, describeFailure, runCommand } from "./run-command.ts";
import type { SandboxAccess } from "./sandbox.ts";

export interface McpServerDeps {
  readonly version: string;
  readonly clock: Clock;
}

const maxEntries = 1000;

/** Models write to /tmp by habit. Some clients do not show the server's instructions, so the tools repeat this. */
const tmpAdvice = "Keep temporary files in the sandbox directory or in $TMPDIR, because /tmp may be unusable.";

const textResult = (text: string, isError = false) => ({ content: [{ type: "text" as const, text }], isError });

/**
 * Creates an MCP server with the sandbox tools. A tool error is returned as a result, so that the model can read it.
 */
export function createMcpServer(sandbox: SandboxAccess, { version, clock }: McpServerDeps): McpServer {
  const server = new McpServer(
    { name: "kruntimes", version },
    {
      instructions: `A sandbox with a shell. Files persist between commands, and are deleted when the sandbox is closed. ${tmpAdvice}`,
    },
  );

  /** Runs the work of a tool call in the session, and reports its progress to the client. */
  async function use<T>(context: ServerContext, activity: string, work: (session: Session) => Promise<T>): Promise<T> {
    let status = "opening the sandbox";
    const stopProgress = reportProgress(context, clock, () => status);
    try {
      const begin = (session: Session) => {
        status = activity;
        return work(session);
      };

      return await sandbox.use(begin, (waiting) => {
        status = describeWaiting(waiting);
      });
    } finally {
      stopProgress();
    }
  }

  const path = z
    .string()
    .describe("absolute path, or path relative to the sandbox directory; variables such as $TMPDIR are not expanded");
  server.registerTool(
    "run_command",
    {
      title: "Run a command",
      description:
        "Runs a command in bash, or in sh if the sandbox has no bash. Returns the exit code, standard output and standard error. " +
        `Each call starts a new shell. To start a server, use start_process. ${tmpAdvice}`,
      inputSchema: commandArguments,
    },
    async (toolArgs, context) => {
      const run = (session: Session) => runCommand(session, toolArgs, context.mcpReq.signal);
      const { text, isError } = await use(context, "running the command", run).catch(describeFailure);
      return textResult(text, isError);
    },
  );
  server.registerTool("run_code", runCodeTool, (toolArgs, context) => {
    const run = (session: Session) => runCode(session, toolArgs, context.mcpReq.signal);
    return use(context, "running the code", run).catch(describeCodeFailure);
  });
  server.registerTool(
    "write_file",
    {
      title: "Write a file",
      description:
        "Writes a text file, and creates any missing parent directories. Prefer a relative path, because /tmp may be unusable.",
      inputSchema: z.object({
        path,
        content: z.string(),
        append: z.boolean().optional().describe("append to the file instead of replacing it"),
      }),
    },
    async ({ path: file, content, append = false }, context) => {
      await use(context, "writing the file", (session) => writeText(session, file, content, append));
      return textResult(`wrote ${file}`);
    },
  );
  server.registerTool(
    "read_file",
    {
      title: "Read a file",
      description:
        `Reads a file. Returns up to ${maxPageBytes} bytes of text, or a PNG, JPEG, GIF or WebP file as an image. ` +
        "For any other binary file, returns its type and size.",
      inputSchema: z.object({
        path,
        offset: z.number().int().min(0).optional().describe("where to start reading a text file, in bytes"),
      }),
      annotations: { readOnlyHint: true },
    },
    async ({ path: file, offset = 0 }, context) => ({
      content: [await use(context, "reading the file", (session) => readForModel(session, file, offset))],
      isError: false,
    }),
  );
  server.registerTool(
    "list_files",
    {
      title: "List files",
      description: "Lists a directory.",
      inputSchema: z.object({ path: path.optional() }),
      annotations: { readOnlyHint: true },
    },
    async ({ path: directory = "." }, context) => {
      const entries = await use(context, "listing the files", (session) =>
        listDirectory(session, directory, maxEntries),
      );
      const lines = entries.map(({ name, kind, sizeBytes }) =>
        kind === "Directory" ? `${name}/` : `${name} (${sizeBytes} bytes)`,
      );
      if (lines.length === maxEntries) lines.push("... and more");
      return textResult(lines.length === 0 ? "no files" : lines.join("\n"));
    },
  );
  addProcessTools(server, use, clock);
  addPortTools(server, use);
  return server;
}
