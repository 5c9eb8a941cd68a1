/** Identifies the repository that the names, concurrency groups and caches of a GitHub workflow belong to. */
import type { GithubSettings } from "#api/kinds/github.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";

export const defaultServer = "https://github.com";

/** Matches the host of a remote such as `git://HOST/PATH` or `USER@HOST:PATH`. */
const remoteHost = /^(?:(?!file:|https?:)[a-z+]+:\/\/(?:[^@/]+@)?([^/:]+)|(?:[^@/]+@)?([^/:]{2,}):(?!\/\/))/;

/**
 * Returns `SERVER/OWNER/NAME`. The context names the default server if the remote has no known web server, so the host
 * or the directory then comes from the remote.
 */
export function repositoryUrl(
  { server_url: server = "", repository = "" }: Readonly<Record<string, unknown>>,
  remote = "",
): string {
  if (server !== defaultServer) return `${server}/${repository}`;

  const [, inUrl, host = inUrl] = remoteHost.exec(remote) ?? [];
  if (host !== undefined) return `https://${host}/${repository}`;

  const isDirectory = String(repository).startsWith("local/") && !/^(https?:|$)/.test(remote);
  return isDirectory ? `file://${remote.replace(/^file:\/\//, "")}` : `${server}/${repository}`;
}

/** Returns a string such as `github.com/owner/name`, which is the same for all clones of a repository. */
export const repositoryId = ({ context = {}, runner }: GithubSettings = {}): string | undefined =>
  context.repository
    ? repositoryUrl(context, runner?.RUNNER_SOURCE)
        .replace(/^\w+:\/\//, "")
        .toLowerCase()
    : undefined;

/** Returns the repository that a Workflow was imported from. A stored import of version 1 has it in its inputs. */
export function importedFrom({ github, inputs, env }: WorkflowSpec): string | undefined {
  if (github !== undefined) return repositoryId(github.settings);

  const context = { server_url: inputs?.github_server_url?.default, repository: inputs?.github_repository?.default };
  return repositoryId({ context, runner: { RUNNER_SOURCE: String(env?.RUNNER_SOURCE ?? "") } });
}
