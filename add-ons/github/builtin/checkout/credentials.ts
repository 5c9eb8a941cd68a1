import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";

/**
 * Writes a Git configuration file that sends the `token` input to one server, and returns its path. The file is outside
 * the workspace, so that the token appears neither in a command line nor in an artifact that contains `.git`.
 */
export function writeCredentials(context: BuiltInContext, serverUrl: string): string | undefined {
  const token = context.input("token");
  if (token === "") return undefined;

  const server = URL.parse(serverUrl);
  if (server === null || !/^https?:$/.test(server.protocol)) {
    throw new StepError(`the input "token" cannot be used with the server "${serverUrl}". Use an HTTPS URL.`);
  }

  const encoded = Buffer.from(`x-access-token:${token}`).toString("base64");
  context.addMask(encoded);
  mkdirSync(context.directories.temp, { recursive: true });
  const file = join(mkdtempSync(join(context.directories.temp, "git-credentials-")), "config");
  const lines = [
    `[http ${JSON.stringify(`${server.origin}/`)}]`,
    `extraheader = AUTHORIZATION: basic ${encoded}`,
    // Submodules often have SSH URLs, and the job has no SSH key.
    `[url ${JSON.stringify(`${server.origin}/`)}]`,
    `insteadOf = ${JSON.stringify(`git@${server.hostname}:`)}`,
  ];
  writeFileSync(file, `${lines.join("\n")}\n`, { mode: 0o600 });
  return file;
}
