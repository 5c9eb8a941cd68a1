import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { openSystemFiles } from "#files/system-files.ts";
import { systemClock } from "#system/adapters.ts";
import { type GitServer, startGitServer } from "#test/integration/support/git-server.ts";
import { gitCredentials } from "./credentials.ts";
import { SourceFailedError } from "./port.ts";
import { createSystemGit } from "./system-git.ts";

const password = "p4ss w\\ord=%21";
let server: GitServer;
let directory = "";
beforeAll(async () => {
  server = await startGitServer({
    login: { username: "ada", password },
    commits: [{ script: "echo one\n" }, { script: "echo two\n" }],
  });
});
afterAll(() => server[Symbol.asyncDispose]());
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "git-https-"));
  server.passwords.length = 0;
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const secret = (values: Record<string, string>) =>
  gitCredentials(server.url, "git", new Map(Object.entries(values).map(([key, value]) => [key, Buffer.from(value)])));

const git = async (environment: NodeJS.ProcessEnv = process.env) =>
  createSystemGit({ clock: systemClock, files: await openSystemFiles(directory), environment });
const fetching = async (values?: Record<string, string>, ref?: string, url = server.url) =>
  (await git()).fetch({
    url,
    directory,
    ...(ref !== undefined && { ref }),
    ...(values && { credentials: secret(values) }),
  });

test("a username and password from a Secret give access to a private repository with a private CA", async () => {
  const { commit } = await fetching({ username: "ada", password, "ca.crt": server.ca });
  expect(commit).toBe(server.commits[1]);
  expect(await readFile(join(directory, "script"), "utf8")).toBe("echo two\n");
});

test("a commit is fetched by its full id", async () => {
  const { commit } = await fetching({ username: "ada", password, "ca.crt": server.ca }, server.commits[0]);
  expect(commit).toBe(server.commits[0]);
  expect(await readFile(join(directory, "script"), "utf8")).toBe("echo one\n");
});

test("the clone contains no data from the Secret", async () => {
  const temporary = await mkdtemp(join(tmpdir(), "git-https-"));
  vi.stubEnv("TMPDIR", temporary);
  await fetching({ username: "ada", password, "ca.crt": server.ca });
  vi.unstubAllEnvs();
  const config = await readFile(join(directory, ".git/config"), "utf8");
  expect(config).not.toContain(password);
  expect(config).not.toContain("ada");
  expect(await readdir(temporary)).toEqual([]);
  await rm(temporary, { recursive: true });
});

const failures: Record<string, { values?: Record<string, string>; expectedMessage: RegExp }> = {
  "a wrong password": { values: { username: "ada", password: "wr0ng-p4ss" }, expectedMessage: /Authentication failed/ },
  "no credentials": { expectedMessage: /could not read Username/ },
};

test.each(Object.entries(failures))("%s is reported with git's message, without the password", async (_, testCase) => {
  const values = testCase.values && { ...testCase.values, "ca.crt": server.ca };
  const trustingFetcher = await git({ ...process.env, GIT_SSL_CAINFO: join(server.repository, "../tls.crt") });
  const error = await trustingFetcher
    .fetch({ url: server.url, directory, ...(values && { credentials: secret(values) }) })
    .catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(SourceFailedError);
  expect((error as Error).message).toMatch(testCase.expectedMessage);
  expect((error as Error).message).not.toContain("wr0ng");
});

test("the password is masked in server messages", async () => {
  await using misbehavingServer = await startGitServer({
    login: { username: "ada", password },
    commits: [{ script: "" }],
    denialMessage: "the password wr0ng-p4ss is wrong",
  });
  const values = { username: "ada", password: "wr0ng-p4ss", "ca.crt": misbehavingServer.ca };
  const credentials = gitCredentials(
    misbehavingServer.url,
    "git",
    new Map(Object.entries(values).map(([k, v]) => [k, Buffer.from(v)])),
  );
  const error = await (await git())
    .fetch({ url: misbehavingServer.url, directory, credentials })
    .catch((reason: unknown) => reason);
  expect(misbehavingServer.passwords).toContain("wr0ng-p4ss");
  expect((error as Error).message).toContain("the password *** is wrong");
});

test("a server with an untrusted CA does not receive the password", async () => {
  await expect(fetching({ username: "ada", password })).rejects.toThrow(/certificate/);
  expect(server.passwords).toEqual([]);
});

test("a repository's CA is also trusted without a login", async () => {
  await expect(fetching({ "ca.crt": server.ca })).rejects.toThrow(/could not read Username/);
});
