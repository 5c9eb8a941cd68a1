/** Chooses the event of a run, and derives the `github` context from its payload, so that the two always agree. */

import type { Triggers } from "#add-ons/github/file/model.ts";
import { listed, type YamlMap } from "#workflows/compile/written-values.ts";
import type { Repository } from "../environment.ts";
import { member } from "../manifests/members.ts";
import type { GithubOptions } from "./options.ts";
import { actor, currentRef, defaultPayload, hostingOf } from "./payload.ts";

export const defaultEvent = (on: Triggers): string =>
  Object.hasOwn(on, "push") ? "push" : (Object.keys(on)[0] ?? "push");

/**
 * @param path the path of the workflow file in the repository
 * @param runsLater whether a run might check out `github.ref` instead of a commit, in which case the ref must exist
 */
export function githubContext(
  on: Triggers,
  path: string,
  repository: Repository,
  options: Pick<GithubOptions, "event" | "payload">,
  runsLater = false,
): YamlMap {
  const name = options.event ?? defaultEvent(on);
  const trigger = { types: listed(member(on, name, "types")), cron: on.schedule?.[0]?.cron };
  const event = options.payload ?? defaultPayload(name, repository, trigger);
  const { server, api, fullName, owner } = hostingOf(repository);
  const text = (...keys: string[]) => {
    const value = member(event, ...keys);
    return typeof value === "string" || typeof value === "number" ? String(value) : "";
  };

  const ref = (runsLater && options.payload === undefined ? "" : refOf(name, text)) || currentRef(repository);
  const hasBranches = name === "pull_request" || name === "pull_request_target";
  const sender = text("sender", "login") || actor;
  // The commit does not come from the payload, because a job must be able to check it out.
  const { sha = "" } = repository;
  return {
    event_name: name,
    event,
    sha,
    ref,
    ref_name: ref.replace(/^refs\/\w+\//, ""),
    ref_type: ref.startsWith("refs/tags/") ? "tag" : "branch",
    ref_protected: false,
    head_ref: hasBranches ? text("pull_request", "head", "ref") : "",
    base_ref: hasBranches ? text("pull_request", "base", "ref") : "",
    repository: fullName,
    repository_owner: owner,
    repository_id: text("repository", "id"),
    repository_owner_id: text("repository", "owner", "id"),
    repositoryUrl: `${server.replace(/^https?/, "git")}/${fullName}.git`,
    server_url: server,
    api_url: api,
    graphql_url: `${api.replace(/\/v3$/, "")}/graphql`,
    workflow_ref: `${fullName}/${path}@${ref}`,
    workflow_sha: sha,
    retention_days: "90",
    actor: sender,
    actor_id: text("sender", "id"),
    triggering_actor: sender,
    secret_source: "Actions",
  };
}

/** Returns the context for the latest commit of the default branch. It is the same for every commit and every event. */
export function defaultBranchContext(on: Triggers, path: string, repository: Repository): YamlMap {
  const { directory, origin, defaultBranch = repository.branch ?? "main" } = repository;
  const latest = { directory, ...(origin && { origin }), defaultBranch, branch: defaultBranch };
  return githubContext(on, path, latest, {}, true);
}

/** Returns the ref that GitHub derives from a payload, or an empty string if the payload does not specify one. */
function refOf(event: string, text: (...keys: string[]) => string): string {
  const prefixed = (prefix: string, name: string) => (name === "" || name.startsWith("refs/") ? name : prefix + name);
  if (event === "pull_request_target") return prefixed("refs/heads/", text("pull_request", "base", "ref"));
  if (event.startsWith("pull_request"))
    return `refs/pull/${text("pull_request", "number") || text("number") || 1}/merge`;
  if (event === "release") return prefixed("refs/tags/", text("release", "tag_name"));
  if (event === "merge_group") return text("merge_group", "head_ref");
  if (!/^(push|create|workflow_dispatch)$/.test(event)) return "";

  const prefix = text("ref_type") === "tag" ? "refs/tags/" : "refs/heads/";
  // Without a branch or a tag, the ref is a commit.
  return /^[0-9a-f]{40,64}$/.test(text("ref")) ? text("ref") : prefixed(prefix, text("ref"));
}
