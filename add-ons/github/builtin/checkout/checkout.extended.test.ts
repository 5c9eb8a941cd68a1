import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { shell, TestJob, temporaryDirectory, writeFiles } from "../testing/job.ts";

const checkout = "actions/checkout@v4";

/**
 * Contains the repository acme/app, with the tag v1 on its first commit, two commits on main, and the branch `other`.
 */
let server = "";

beforeAll(() => {
  server = mkdtempSync(join(tmpdir(), "git-server-"));
  shell(
    server,
    `git init -q -b main acme/app; cd acme/app; git config uploadpack.allowFilter true
    mkdir docs src; echo 1 | tee file docs/page src/code; git add .; git commit -qm one; git tag -am v1 v1
    git checkout -qb other; echo other > file; git commit -qam other
    git checkout -q main; echo 2 > file; git commit -qam two`,
  );
  return () => rmSync(server, { recursive: true });
});

function clone(flags = ""): string {
  const directory = temporaryDirectory();
  shell(directory, `git clone -q ${flags} file://${server}/acme/app .`);
  return directory;
}

test("a local run gets the current branch with all uncommitted changes, and no ignored files", async () => {
  const source = clone();
  const home = writeFiles(temporaryDirectory(), { ".config/git/ignore": ".env" });
  shell(
    source,
    `git checkout -qb work; git remote set-url origin https://user:password@git.invalid/acme/app.git
    echo changed > file; git mv src/code src/moved; rm -r docs; echo now-a-file > docs; ln -s file link
    echo ignored > .git/info/exclude; echo new | tee new ignored .env`,
  );
  const before = shell(source, "git status --porcelain");
  const job = new TestJob({ RUNNER_SOURCE: source, RUNNER_USER_HOME: home });
  const { outputs } = await job.uses(checkout);
  expect(job.run("grep -r . --exclude-dir=.git | sort").split("\n")).toEqual([
    "docs:now-a-file",
    "file:changed",
    "new:new",
    "src/moved:1",
  ]);
  expect(job.run("readlink link; git branch --show-current; git remote get-url origin")).toBe(
    "file\nwork\nhttps://git.invalid/acme/app.git",
  );
  expect(outputs).toEqual({ ref: "refs/heads/work", commit: shell(source, "git rev-parse HEAD") });
  expect(shell(source, "git status --porcelain")).toBe(before);
});

test("a directory without commits is copied", async () => {
  const job = new TestJob({ RUNNER_SOURCE: writeFiles(temporaryDirectory(), { "a/b": "text" }) });
  await job.uses(checkout);
  expect(job.run("cat a/b")).toBe("text");
});

test("the default is one commit without tags, and a later step can fetch all history", async () => {
  const job = new TestJob({ RUNNER_SOURCE: clone() });
  await job.uses(checkout);
  expect(job.run("git rev-list --count HEAD; git tag")).toBe("1");
  await job.uses(checkout, { "fetch-depth": "0" });
  expect(job.run("git rev-list --count HEAD; git describe --abbrev=0; git show origin/other:file")).toBe(
    "2\nv1\nother",
  );
});

test.each([
  ["--filter=blob:none", "1"],
  ["--filter=blob:none", "0"],
  ["--filter=tree:0", "0"],
  ["--filter=blob:none --depth=1", "0"],
  ["--depth=1", "1"],
  ["--depth=1", "0"],
])("a clone made with %s can be checked out offline with fetch-depth %s", async (flag, depth) => {
  const source = clone(flag);
  shell(source, "git remote set-url origin /unreachable");
  const job = new TestJob({ RUNNER_SOURCE: source });
  const { warnings } = await job.uses(checkout, { "fetch-depth": depth });
  const isShallow = flag.includes("--depth=1");
  expect(job.run("cat file; git rev-list --count HEAD")).toBe(depth === "0" && !isShallow ? "2\n2" : "2\n1");
  expect(warnings).toEqual(depth === "0" && isShallow ? [expect.stringContaining("is a shallow clone")] : []);
});

test("files that a partial clone does not have come from its origin", async () => {
  const job = new TestJob({ RUNNER_SOURCE: clone("--filter=blob:none") });
  await job.uses(checkout, { ref: "other" });
  expect(job.run("cat file; git branch --show-current")).toBe("other\nother");
});

test("a cluster run gets the commit of the run, and the latest commit if it names the branch", async () => {
  const origin = `${server}/acme/app`;
  const GITHUB_SHA = shell(origin, "git rev-parse main~");
  const job = new TestJob({ RUNNER_SOURCE: `file://${origin}`, GITHUB_SHA, GITHUB_REF: "refs/heads/main" });
  await job.uses(checkout);
  expect(job.run("cat file; git branch --show-current; git rev-parse @{upstream}")).toBe(`1\nmain\n${GITHUB_SHA}`);
  await job.uses(checkout, { ref: "refs/heads/main" });
  expect(job.run("cat file")).toBe("2");
});

test("the source can be the directory of a bare repository", async () => {
  const job = new TestJob({ RUNNER_SOURCE: clone("--bare") });
  await job.uses(checkout);
  expect(job.run("cat file; git branch --show-current")).toBe("2\nmain");
});

test.each([
  ["", "2 main"],
  ["other", "other other"],
  ["v1", "1 v1"],
  ["refs/tags/v1", "1 v1"],
])("another repository is checked out at the ref '%s'", async (ref, expected) => {
  const job = new TestJob({ GITHUB_SERVER_URL: `file://${server}`, GITHUB_SHA: "a".repeat(40) });
  await job.uses(checkout, { repository: "acme/app", ref, path: "deep/er", filter: "blob:none" });
  expect(job.run("cd deep/er; echo $(cat file; git branch --show-current; git tag)")).toBe(expected);
});

test("a sparse checkout leaves out other directories, even if they have changes", async () => {
  const job = new TestJob({ RUNNER_SOURCE: writeFiles(clone(), { "docs/page": "changed" }) });
  await job.uses(checkout, { "sparse-checkout": "src" });
  expect(job.run("echo *")).toBe("file src");
  await job.uses(checkout);
  expect(job.run("echo *")).toBe("docs file src");
});

test("existing files are deleted unless clean is false", async () => {
  const job = new TestJob({ RUNNER_SOURCE: clone() }).write({ stale: "" });
  await job.uses(checkout, { clean: "false" });
  expect(job.run("echo *")).toBe("docs file src stale");
  await job.uses(checkout);
  expect(job.run("echo *; git status --porcelain")).toBe("docs file src");
});

test("submodules are checked out on request", async () => {
  const source = clone();
  const allowFiles = { GIT_ALLOW_PROTOCOL: "file" };
  shell(source, `GIT_ALLOW_PROTOCOL=file git submodule -q add ${server}/acme/app lib; git commit -qm lib`);
  const job = new TestJob({ RUNNER_SOURCE: source, ...allowFiles });
  // As on GitHub, any other value means false.
  await job.uses(checkout, { submodules: "yes", clean: "no" });
  expect(job.run("git submodule status")).toMatch(/^-/);
  await job.uses(checkout, { submodules: "recursive", token: "secret" });
  expect(job.run("cat lib/file")).toBe("2");
  expect(job.run("git -C lib config --get-regexp extraheader")).toContain("AUTHORIZATION");
});

test("a run for an annotated tag keeps the tag's annotation", async () => {
  const GITHUB_SHA = shell(`${server}/acme/app`, "git rev-parse v1^{commit}");
  const job = new TestJob({ RUNNER_SOURCE: `file://${server}/acme/app`, GITHUB_SHA, GITHUB_REF: "refs/tags/v1" });
  await job.uses(checkout, { "fetch-depth": "0" });
  expect(job.run("git describe")).toBe("v1");
});

test.each([
  [{ ref: "--upload-pack=touch ran;" }, 'the ref "--upload-pack=touch ran;" does not exist'],
  [{ path: "../outside" }, "is outside the workspace"],
  [{ path: "link" }, "is outside the workspace"],
  [{ "fetch-depth": "all" }, 'the input "fetch-depth" cannot be "all"'],
  [{ repository: "app" }, "Use the form OWNER/NAME"],
])("%j is rejected", async (inputs, message) => {
  const job = new TestJob({ RUNNER_SOURCE: `file://${server}/acme/app` });
  job.run("ln -s ~ link");
  await expect(job.uses(checkout, inputs)).rejects.toThrow(message);
});

test("the token is sent to the server and masked, and stays out of the workspace", async () => {
  const headers: (string | undefined)[] = [];
  const http = createServer((request, response) => {
    headers.push(request.headers.authorization);
    response.writeHead(404).end();
  });
  await new Promise<void>((resolve) => http.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void http.close());
  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
  const encoded = btoa("x-access-token:s3cret");
  const job = new TestJob({ GITHUB_SERVER_URL: url, RUNNER_SOURCE: clone() });
  await expect(job.uses(checkout, { repository: "acme/private", token: "s3cret" })).rejects.toThrow("not found");
  expect(headers).toEqual([`basic ${encoded}`]);

  const { masks } = await job.uses(checkout, { token: "s3cret" });
  expect(masks).toEqual([encoded]);
  expect(job.run(`git config --get-urlmatch http.extraheader ${url}/acme/app`)).toContain(encoded);
  expect(readFileSync(join(job.directories.workspace, ".git/config"), "utf8")).not.toContain(encoded);

  const secondJob = new TestJob({ RUNNER_SOURCE: clone() });
  await secondJob.uses(checkout, { token: "s3cret", "persist-credentials": "false" });
  expect(secondJob.run(`grep -rl ${encoded} . ~ || true`)).toBe("");
});

test("a commit that was not pushed fails with the advice to push it", async () => {
  const source = clone();
  shell(source, "git commit -q --allow-empty -m unpushed");
  const GITHUB_SHA = shell(source, "git rev-parse HEAD");
  const RUNNER_SOURCE = `file://${server}/acme/app`;
  await expect(new TestJob({ RUNNER_SOURCE, GITHUB_SHA }).uses(checkout)).rejects.toThrow(
    `Check that you have pushed the commit ${GITHUB_SHA} to ${RUNNER_SOURCE}.`,
  );
});
