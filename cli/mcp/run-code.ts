/** The tool `run_code`: runs code in the session's interpreter, and describes its results to a model. */
import type { ContentBlock } from "@modelcontextprotocol/server";
import { z } from "zod";
import type { CodeExecution, CodeInterpreter, CodeResult } from "#sdk/sessions/code.ts";
import { binaryType } from "./file-types.ts";
import { maxImageBytes } from "./read-file.ts";
import { describeFailure, shorten, withOutput } from "./run-command.ts";

export const runCodeTool = {
  title: "Run code",
  description:
    "Runs Python or JavaScript code as in a notebook. Variables and imports persist between calls. " +
    "Returns the output, the value of the last expression, and Matplotlib plots as images. " +
    "Save files with relative paths, because /tmp may be unusable.",
  inputSchema: z.object({
    code: z.string(),
    language: z.enum(["python", "javascript"]).optional().describe("default: python"),
    timeoutSeconds: z.number().positive().max(86_400).optional().describe("time limit in seconds (default: 300)"),
    restart: z.boolean().optional().describe("restart the interpreter first, which discards its variables"),
  }),
};

type ToolResult = { content: ContentBlock[]; isError: boolean };

/** The maximum number of images in one result. */
export const maxImages = 8;

/** @throws any error from `runCode`. Use {@link describeCodeFailure} to describe it. */
export async function runCode(
  session: CodeInterpreter,
  { code, language, timeoutSeconds, restart }: z.infer<typeof runCodeTool.inputSchema>,
  signal: AbortSignal,
): Promise<ToolResult> {
  if (restart) await session.restartContext(language);
  return describeExecution(await session.runCode(code, { language, timeoutSeconds, signal }));
}

/** Describes a call that did not finish, with its output so far. @throws any other error */
export function describeCodeFailure(error: unknown): ToolResult {
  return { content: [{ type: "text", text: describeFailure(error).text }], isError: true };
}

export function describeExecution(execution: CodeExecution): ToolResult {
  const images: ContentBlock[] = [];
  const values = execution.results.map((result) => describeResult(result, images)).join("\n");
  const { error } = execution;
  const parts = [withOutput(error === undefined ? "the code finished" : `the code raised ${error.name}`, execution)];
  if (values !== "") parts.push(`results:\n${shorten(values)}`);
  if (error !== undefined) parts.push(shorten(error.traceback));
  return {
    content: [{ type: "text", text: parts.join("\n").toWellFormed() }, ...images],
    isError: error !== undefined,
  };
}

/**
 * Adds the result's image to `images`. A model API rejects the whole request if an image is too large or mislabelled.
 */
function describeResult({ text, markdown, html, png, jpeg }: CodeResult, images: ContentBlock[]): string {
  const image = png ?? jpeg;
  const type = image && binaryType(image);
  if (image === undefined || !type?.isImage) return markdown ?? text ?? html ?? "";
  if (image.length > maxImageBytes) return `(an image was omitted, because it is larger than ${maxImageBytes} bytes)`;
  if (images.length === maxImages) return `(an image was omitted, because a call returns at most ${maxImages})`;
  return `(image ${images.push({ type: "image", mimeType: type.mimeType, data: image.toString("base64") })})`;
}
