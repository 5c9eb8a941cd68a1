import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { isInside } from "#util/paths.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { isDirectory } from "../files.ts";
import { isInputTrue, listInput } from "../inputs.ts";

export interface CheckoutOptions {
  /** A URL, or the directory of the user's working tree. */
  readonly source: string;
  readonly serverUrl: string;
  /** Whether the source is the repository that contains the workflow. */
  readonly isOwnRepository: boolean;
  /** Empty for the commit of the workflow run, or for the default branch of another repository. */
  readonly ref: string;
  readonly directory: string;
  readonly clean: boolean;
  /** 0 fetches the whole history of all branches and tags. */
  readonly depth: number;
  readonly fetchTags: boolean;
  readonly filter: string;
  readonly sparsePatterns: readonly string[];
  readonly coneMode: boolean;
  readonly submodules: "false" | "true" | "recursive";
  readonly persistCredentials: boolean;
  readonly setSafeDirectory: boolean;
}

export function readOptions(context: BuiltInContext): CheckoutOptions {
  const env = context.env();
  const serverUrl = context.input("github-server-url") || env.GITHUB_SERVER_URL || "https://github.com";
  const repository = context.input("repository");
  const isOwnRepository = repository === "" || repository.toLowerCase() === env.GITHUB_REPOSITORY?.toLowerCase();
  const source = (isOwnRepository && env.RUNNER_SOURCE) || urlOf(serverUrl, repository);
  // In a local run, these refs are other names for the working tree, including its uncommitted changes.
  const isRunCommit = isDirectory(source) && [env.GITHUB_SHA, env.GITHUB_REF].includes(context.input("ref"));
  return {
    source,
    serverUrl,
    isOwnRepository,
    ref: isRunCommit ? "" : context.input("ref"),
    directory: targetDirectory(context),
    clean: isInputTrue(context, "clean", true),
    depth: depthOf(context.input("fetch-depth") || "1"),
    fetchTags: isInputTrue(context, "fetch-tags"),
    filter: context.input("filter"),
    sparsePatterns: listInput(context, "sparse-checkout"),
    coneMode: isInputTrue(context, "sparse-checkout-cone-mode", true),
    submodules:
      (["true", "recursive"] as const).find((candidate) => candidate === context.input("submodules").toLowerCase()) ??
      "false",
    persistCredentials: isInputTrue(context, "persist-credentials", true),
    setSafeDirectory: isInputTrue(context, "set-safe-directory", true),
  };
}

function urlOf(serverUrl: string, repository: string): string {
  if (repository === "") {
    throw new StepError(
      'there is nothing to check out. Set the input "repository", or set RUNNER_SOURCE to a Git URL.',
    );
  }

  if (!/^[\w.-]+(\/[\w.-]+)+$/.test(repository)) {
    throw new StepError(`the input "repository" cannot be "${repository}". Use the form OWNER/NAME.`);
  }

  return `${serverUrl.replace(/\/+$/, "")}/${repository}`;
}

function depthOf(text: string): number {
  if (/^-?\d{1,9}$/.test(text)) return Math.max(0, Number(text));
  throw new StepError(`the input "fetch-depth" cannot be "${text}". Use a number of commits, or 0 for all history.`);
}

/** The action empties this directory, so a symbolic link must not lead it out of the workspace. */
function targetDirectory(context: BuiltInContext): string {
  const real = (path: string): string =>
    existsSync(path) ? realpathSync(path) : join(real(dirname(path)), basename(path));
  const { workspace } = context.directories;
  const directory = real(resolve(workspace, context.input("path")));
  if (isInside({ path: directory, directory: real(workspace) })) return directory;
  throw new StepError(`the path "${context.input("path")}" is outside the workspace. Use a path inside the workspace.`);
}
