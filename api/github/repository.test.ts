import { expect, test } from "vitest";
import { defaultServer, repositoryUrl } from "./repository.ts";

test.each([
  ["a/b", "https://github.com/a/b.git", "https://github.com/a/b"],
  ["a/b", "git@github.com:a/b.git", "https://github.com/a/b"],
  ["a/b", "/home/me/clone", "https://github.com/a/b"],
  ["a/b", "ssh://me@example.com:2222/a/b", "https://example.com/a/b"],
  ["a/b", "example.com:a/b", "https://example.com/a/b"],
  ["local/b", "/srv/b", "file:///srv/b"],
  ["local/b", "file:///srv/b", "file:///srv/b"],
])("%s with the remote %s is %s", (repository, remote, url) => {
  expect(repositoryUrl({ server_url: defaultServer, repository }, remote)).toBe(url);
});
