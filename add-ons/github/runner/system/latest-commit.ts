/** Looks up the commit for a run that has only a ref. */
import { isDirectory } from "../../builtin/files.ts";
import type { Job } from "./job.ts";
import { runProcess } from "./process.ts";

const timeoutMs = 30_000;

/** Returns the outputs of the job's first step. A job might not need the commit, so a failure is only a warning. */
export async function latestCommit(job: Job, source: string, signal: AbortSignal): Promise<[string, string][]> {
  const { ref, server_url: server } = job.request.contexts.github;
  // As in actions/checkout, a directory stands for the commit that it has checked out.
  const isLocal = isDirectory(source);
  const name = isLocal ? "HEAD" : String(ref);
  const token = job.secrets.GITHUB_TOKEN;
  const header = token ? `AUTHORIZATION: basic ${Buffer.from(`x-access-token:${token}`).toString("base64")}` : "";
  const config = token ? [`--config-env=http.${server}/.extraheader=GIT_TOKEN_HEADER`] : [];
  let listed = "";
  await runProcess("git", [...config, "ls-remote", "--", source, name, `${name}^{}`], {
    cwd: job.directories.workspace,
    env: { ...job.inherited, GIT_TERMINAL_PROMPT: "0", GIT_TOKEN_HEADER: header },
    signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]),
    ownGroup: true,
    onOutput(stream, chunk) {
      if (stream === "stdout") listed += chunk;
      else if (!isLocal) job.log(chunk.toString());
    },
  });
  const lines = listed.split("\n").map((line) => line.split("\t"));
  // The line with ^{} follows the line of an annotated tag, and has the tag's commit.
  const [commit] = lines.findLast(([, found]) => found === name || found === `${name}^{}`) ?? [];
  if (commit !== undefined) return Object.entries({ ref: String(ref), commit });
  if (!isLocal)
    job.warn(
      `github.sha can be empty, because Git could not find ${ref}. For a private repository, provide GITHUB_TOKEN.`,
    );
  return [];
}
