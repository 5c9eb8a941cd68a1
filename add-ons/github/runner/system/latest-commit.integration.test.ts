import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { shell, temporaryDirectory } from "../../builtin/testing/job.ts";
import { testJob } from "../testing/job.ts";

test("the first step of a run without a commit looks up its branch or tag, and warns if it is missing", async () => {
  const directory = temporaryDirectory();
  const commits = "git commit -q --allow-empty -m one; git tag -am v1 v1; git commit -q --allow-empty -m two";
  const [tagged, latest] = shell(directory, `git init -qb main; ${commits}; git rev-parse HEAD~ HEAD`).split("\n");
  const setup = (ref: string, sha = "") =>
    testJob({ env: { RUNNER_SOURCE: `file://${directory}` }, contexts: { github: { ref, sha } } }).task({
      phase: "setup",
    });
  expect((await setup("refs/heads/main")).outputs).toEqual({ ref: "refs/heads/main", commit: latest });
  expect((await setup("refs/tags/v1")).outputs.commit).toBe(tagged);
  expect((await setup("refs/heads/main", "abc")).outputs).toEqual({});
  expect(await setup("refs/heads/x")).toMatchObject({
    code: 0,
    result: { warnings: [expect.stringContaining("github.sha")] },
  });
}, 60_000);

test("the lookup sends the token only to the repository's server", async () => {
  const received: unknown[] = [];
  const server = createServer(({ headers }, response) => {
    received.push(headers.authorization);
    response.writeHead(404).end();
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const server_url of [url, "https://example.invalid"]) {
    await testJob({
      env: { RUNNER_SOURCE: `${url}/a/b`, TOKEN: "made-up" },
      contexts: { github: { ref: "refs/heads/main", sha: "", server_url } },
      request: { secrets: { GITHUB_TOKEN: { variable: "TOKEN" } } },
    }).task({ phase: "setup" });
  }

  expect(received).toEqual([`basic ${btoa("x-access-token:made-up")}`, undefined]);
}, 60_000);
