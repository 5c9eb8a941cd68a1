import { expect, test } from "vitest";
import type { Triggers } from "#add-ons/github/file/model.ts";
import { githubContext } from "./context.ts";
import { hostingOf } from "./payload.ts";

const repository = {
  directory: "/src",
  origin: "git@github.com:acme/app.git",
  sha: "c0ffee",
  branch: "fix/login",
  defaultBranch: "trunk",
  baseSha: "ba5e",
  commit: {
    message: "Fix login\n\nDetails",
    author: { name: "A", email: "a@example.com" },
    timestamp: "",
    parent: "01d",
  },
};

const contextOf = (on: Triggers, options = {}) => githubContext(on, ".github/workflows/ci.yml", repository, options);

test("the event is push if the file lists it, and its payload describes the current commit", () => {
  expect(contextOf({ pull_request: {}, push: {} })).toMatchObject({
    event_name: "push",
    ref: "refs/heads/fix/login",
    ref_name: "fix/login",
    head_ref: "",
    event: {
      ref: "refs/heads/fix/login",
      before: "01d",
      after: "c0ffee",
      head_commit: { id: "c0ffee", message: "Fix login\n\nDetails" },
      repository: { name: "app", full_name: "acme/app", default_branch: "trunk" },
    },
  });
});

test("otherwise the event is the first trigger, with an activity type that the trigger lists", () => {
  expect(contextOf({ pull_request: { types: ["labeled"] }, release: {} })).toMatchObject({
    event_name: "pull_request",
    ref: "refs/pull/1/merge",
    head_ref: "fix/login",
    base_ref: "trunk",
    event: { action: "labeled", pull_request: { title: "Fix login", head: { sha: "c0ffee" }, base: { sha: "ba5e" } } },
  });
});

test.each([
  ["push", { ref: "refs/tags/v2" }, { ref: "refs/tags/v2", ref_name: "v2", ref_type: "tag" }],
  ["push", { sender: { login: "bot" } }, { ref: "refs/heads/fix/login", actor: "bot" }],
  [
    "push",
    { sender: { id: 1 }, repository: { id: 2 } },
    { actor_id: "1", repository_id: "2", repository_owner_id: "" },
  ],
  ["release", { release: { tag_name: "v3" } }, { ref: "refs/tags/v3" }],
  ["pull_request", { number: 7, pull_request: { head: { ref: "x" } } }, { ref: "refs/pull/7/merge", head_ref: "x" }],
  ["pull_request_target", { pull_request: { base: { ref: "dev" } } }, { ref: "refs/heads/dev", base_ref: "dev" }],
])("the context of a %s agrees with the payload %j", (event, payload, expected) => {
  const context = contextOf({ push: {} }, { event, payload });
  expect(context).toMatchObject({ ...expected, sha: "c0ffee" });
  expect(context.event).toEqual(payload);
});

test.each(["https://git.example.com/a/b.git", "git@git.example.com:a/b", "ssh://git@git.example.com:2222/a/b.git"])(
  "the server and the repository are read from the remote %s",
  (origin) => {
    expect(hostingOf({ directory: "/src", origin })).toMatchObject({
      server: "https://git.example.com",
      fullName: "a/b",
    });
  },
);

test.each([
  ["git://git.example.com:9418/a/b.git", "a/b"],
  ["ssh://ann@git.example.com/a/b", "a/b"],
  ["git+ssh://git.example.com/a/b.git/", "a/b"],
  ["org-1@git.example.com:a/b.git", "a/b"],
  ["work:a/b", "a/b"],
  ["/srv/a/b.git", "local/src"],
  ["C:/a/b.git", "local/src"],
  ["file:///srv/a/b.git", "local/src"],
])("the remote %s, which names no web server, is the repository %s", (origin, fullName) => {
  expect(hostingOf({ directory: "/src", origin })).toMatchObject({ server: "https://github.com", fullName });
});
