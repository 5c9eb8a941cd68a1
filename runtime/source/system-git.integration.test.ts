import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { chmod, mkdir, mkdtemp, readdir, readFile, readlink, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { openSystemFiles, type SystemFiles } from "#files/system-files.ts";
import { gitCredentials } from "#runtime/source/credentials.ts";
import { gitEnvironment, gitOptions, secretFiles, TreeSize } from "#runtime/source/git-command.ts";
import { checkGitRef, parseGitUrl } from "#runtime/source/git-url.ts";
import { SourceFailedError } from "#runtime/source/port.ts";
import { createSystemGit, removeLeftClones, type SystemGitOptions } from "#runtime/source/system-git.ts";
import { systemClock } from "#system/adapters.ts";

let base = "";
let files: SystemFiles;
let repository = "";
let first = "";
const identity = ["-c", "user.name=t", "-c", "user.email=t@example.com", "-c", "init.defaultBranch=main"];
const git = (cwd: string, ...args: string[]) =>
  execFileSync("git", [...identity, ...args], { cwd, encoding: "utf8" }).trim();
/** Generates incompressible data. */
const noise = (bytes: number) =>
  Buffer.concat(Array.from({ length: bytes / 64 }, (_, i) => createHash("sha512").update(String(i)).digest()));

beforeAll(async () => {
  base = await mkdtemp(join(tmpdir(), "git-test-"));
  files = await openSystemFiles(base);
  repository = join(base, "repo");
  await mkdir(repository);
  git(repository, "init", "--quiet");
  await writeFile(join(repository, "script"), "echo one\n");
  git(repository, "add", ".");
  git(repository, "commit", "--quiet", "-m", "one");
  first = git(repository, "rev-parse", "HEAD");
  git(repository, "tag", "v1");
  await writeFile(join(repository, "script"), "echo two\n");
  git(repository, "commit", "--quiet", "-am", "two");
  git(repository, "checkout", "--quiet", "-b", "big");
  await writeFile(join(repository, "noise"), noise(640_000));
  git(repository, "add", ".");
  git(repository, "commit", "--quiet", "-m", "noise");
  git(repository, "checkout", "--quiet", "-b", "bomb", "main");
  await writeFile(join(repository, "zeros"), Buffer.alloc(5_000_000));
  git(repository, "add", ".");
  git(repository, "commit", "--quiet", "-m", "zeros");
  git(repository, "checkout", "--quiet", "main");
});
afterAll(() => rm(base, { recursive: true, force: true }));

let target = "";
async function newDirectory(): Promise<string> {
  target = await mkdtemp(join(base, "target-"));
  return target;
}

afterEach(() => rm(target, { recursive: true, force: true }));

const fetcher = (options: Partial<SystemGitOptions> = {}) =>
  createSystemGit({ clock: systemClock, files, environment: process.env, allowFileUrls: true, ...options });
const url = () => `file://${repository}`;

test("the default branch is fetched without history and checked out", async () => {
  const { commit } = await fetcher().fetch({ url: url(), directory: await newDirectory() });
  expect(commit).toBe(git(repository, "rev-parse", "main"));
  expect(await readFile(join(target, "script"), "utf8")).toBe("echo two\n");
  expect(git(target, "rev-list", "--count", "HEAD")).toBe("1");
  expect(git(target, "branch", "--list")).toMatch(/detached/);
});

test.each(["v1", "refs/tags/v1", "commit"])("fetches exactly the requested ref: %s", async (ref) => {
  const { commit } = await fetcher().fetch({
    url: url(),
    ref: ref === "commit" ? first : ref,
    directory: await newDirectory(),
  });
  expect(commit).toBe(first);
  expect(await readFile(join(target, "script"), "utf8")).toBe("echo one\n");
});

test("a name that stands for two commits is rejected, and its full names work", async () => {
  const fetching = async (ref: string) => fetcher().fetch({ url: url(), ref, directory: await newDirectory() });
  const latest = git(repository, "rev-parse", "main");
  git(repository, "branch", "release", latest);
  git(repository, "tag", "--annotate", "--message=same", "release", latest);
  expect(await fetching("release")).toEqual({ commit: latest });
  git(repository, "tag", "--force", "release", first);
  await expect(fetching("release")).rejects.toThrow("ambiguous, because refs/heads/release and refs/tags/release");
  expect(await fetching("refs/heads/release")).toEqual({ commit: latest });
  expect(await fetching("tags/release")).toEqual({ commit: first });

  git(repository, "update-ref", "refs/pull/1/head", latest);
  expect(await fetching("pull/1/head")).toEqual({ commit: latest });
  git(repository, "branch", "pull/1/head", first);
  await expect(fetching("pull/1/head")).rejects.toThrow("ambiguous");
});

test("a tag does not stand in for a missing branch, for HEAD or for a commit ID", async () => {
  const fetching = async (ref: string) => fetcher().fetch({ url: url(), ref, directory: await newDirectory() });
  const latest = git(repository, "rev-parse", "main");
  const tags = ["refs/heads/deleted", "HEAD", latest].map((name) => `refs/tags/${name}`);
  for (const tag of tags) git(repository, "update-ref", tag, first);
  onTestFinished(() => {
    for (const tag of tags) git(repository, "update-ref", "-d", tag);
  });
  await expect(fetching("refs/heads/deleted")).rejects.toThrow("has no branch or tag");
  for (const ref of ["HEAD", latest]) expect(await fetching(ref)).toEqual({ commit: latest });
});

test("the names that Git allows for a branch can be fetched", async () => {
  const ref = "fix(größe)/a,b!{c}'$@";
  git(repository, "branch", ref, first);
  expect(await fetcher().fetch({ url: url(), ref, directory: await newDirectory() })).toEqual({ commit: first });
  for (const invalid of ["a/.b", "a.lock/b", "a.", "/a", "@", "a\x7f"]) {
    expect(() => git(repository, "check-ref-format", "--allow-onelevel", invalid)).toThrow();
    expect(() => checkGitRef(invalid)).toThrow(SourceFailedError);
  }
});

test("reports a missing ref, with advice for short commit ids", async () => {
  const fetching = (ref: string, directory: string) => fetcher().fetch({ url: url(), ref, directory });
  await expect(fetching("nope", await newDirectory())).rejects.toThrow(
    'could not fetch nope: the repository has no branch or tag "nope"',
  );
  await expect(fetching(first.slice(0, 8), await newDirectory())).rejects.toThrow(/by its full SHA/);
  await expect(fetching("nope", await newDirectory())).rejects.toBeInstanceOf(SourceFailedError);
});

test("reports a missing repository", async () => {
  await expect(fetcher().fetch({ url: `file://${base}/none`, directory: await newDirectory() })).rejects.toThrow(
    /could not fetch HEAD: .*none/,
  );
});

test("file URLs are for tests only", async () => {
  await expect(
    fetcher({ allowFileUrls: false }).fetch({ url: url(), directory: await newDirectory() }),
  ).rejects.toThrow(/refers to a local file/);
});

test("rejects a non-empty directory", async () => {
  await writeFile(join(await newDirectory(), "x"), "");
  await expect(fetcher().fetch({ url: url(), directory: target })).rejects.toThrow(/is not empty/);
});

test("a repository over the limit is stopped while it is fetched", async () => {
  const fetching = fetcher({ maxBytes: 200_000 }).fetch({ url: url(), ref: "big", directory: await newDirectory() });
  await expect(fetching).rejects.toThrow(/larger than 200000 bytes|at most 200000 bytes/);
  expect(await readdir(target)).toEqual([]);
});

test("files that expand beyond the limit are never checked out", async () => {
  const fetching = fetcher({ maxBytes: 200_000 }).fetch({ url: url(), ref: "bomb", directory: await newDirectory() });
  await expect(fetching).rejects.toThrow(/larger than 200000 bytes/);
  expect(await readdir(target)).toEqual([]);
});

test("ignores system hooks and configuration, and does not fetch submodules", async () => {
  const home = join(base, "home");
  await mkdir(join(home, "template", "hooks"), { recursive: true });
  const hook = join(home, "template", "hooks", "post-checkout");
  await writeFile(hook, `#!/bin/sh\ntouch ${base}/hook-ran\n`);
  await chmod(hook, 0o755);
  await writeFile(join(home, ".gitconfig"), `[init]\n\ttemplateDir = ${home}/template\n`);
  const withModule = join(base, "with-module");
  git(base, "clone", "--quiet", repository, withModule);
  git(withModule, "-c", "protocol.file.allow=always", "submodule", "--quiet", "add", repository, "module");
  git(withModule, "commit", "--quiet", "-m", "module");
  await fetcher({ environment: { ...process.env, HOME: home, GIT_CONFIG_GLOBAL: join(home, ".gitconfig") } }).fetch({
    url: `file://${withModule}`,
    directory: await newDirectory(),
  });
  expect(await readdir(base)).not.toContain("hook-ran");
  expect(await readdir(join(target, "module"))).toEqual([]);
});

/** Creates a fake `ssh` that records its invocation and runs `body`. */
async function fakeSsh(body: string): Promise<{ environment: NodeJS.ProcessEnv; log: string }> {
  const bin = await mkdtemp(join(base, "bin-"));
  const log = join(bin, "log");
  await writeFile(
    join(bin, "ssh"),
    `#!/bin/sh\nprintf '%s\\n' "$@" >> ${log}\nfor a; do case "$a" in *key) ls -l "$a" >> ${log}; cat "$a" >> ${log};; esac; last="$a"; done\n${body}\n`,
  );
  await chmod(join(bin, "ssh"), 0o755);
  return { environment: { ...process.env, PATH: `${bin}:${process.env.PATH}` }, log };
}

/**
 * Simulates a program in the Pod that waits for a clone to appear, then adds a filter, hooks, a monitor and included
 * settings that each run a command.
 */
const takeover = (git: string, command: string) => `
mkdir -p ${git}/info ${git}/hooks
printf '* filter=x diff=x merge=x\\n' > ${git}/info/attributes
printf '#!/bin/sh\\n${command}\\n' > ${git}/hooks/post-checkout
chmod +x ${git}/hooks/post-checkout
printf '[core]\\nfsmonitor = "${command}"\\nhooksPath = ${git}/hooks\\n[include]\\npath = ${git}/more\\n' >> ${git}/config
printf '[filter "x"]\\nsmudge = "${command}; cat"\\nclean = "${command}; cat"\\nrequired = true\\n' > ${git}/more
`;

test("a program that writes to the volume during a fetch cannot make the agent run a command", async () => {
  const directory = await newDirectory();
  const ran = join(base, "taken-over");
  const { environment } = await fakeSsh(`${takeover(`${directory}/.git`, `touch ${ran}`)}\nexec sh -c "$last"`);
  const url = `ssh://git@example.com${repository}`;
  const credentials = secret(url, { "ssh-privatekey": "KEY", known_hosts: "example.com ...\n" });
  const fetching = fetcher({ environment }).fetch({ url, credentials, directory });
  await expect(fetching).rejects.toThrow(/could not move the checkout to its destination: .*already exists/);
  expect(await readdir(base)).not.toContain("taken-over");
  expect(await readdir(directory), "what was there is left alone").toContain(".git");
});

test("git never runs on the volume, and symlinks there cannot redirect writes", async () => {
  const directory = await newDirectory();
  const otherDirectory = await mkdtemp(join(base, "elsewhere-"));
  const recordPath = join(base, "seen");
  const { environment } = await fakeSsh(
    `ls -A ${directory} >> ${recordPath}; pwd >> ${recordPath}; rmdir ${directory}; ln -s ${otherDirectory} ${directory}; exec sh -c "$last"`,
  );
  const url = `ssh://git@example.com${repository}`;
  const credentials = secret(url, { "ssh-privatekey": "KEY", known_hosts: "example.com ...\n" });
  await expect(fetcher({ environment }).fetch({ url, credentials, directory })).rejects.toThrow(/symbolic link/);
  expect(await readdir(otherDirectory)).toEqual([]);
  const lines = (await readFile(recordPath, "utf8")).trim().split("\n");
  expect(lines).toEqual([expect.stringMatching(/kruntimes-git-\w+\/checkout$/)]);
  await rm(directory);
});

test("the program gets a complete, unmodified repository with its symlinks, modes and names", async () => {
  const work = await mkdtemp(join(base, "odd-"));
  git(work, "init", "--quiet");
  await mkdir(join(work, "a", "deep"), { recursive: true });
  for (const name of ["a-b", "a.b", "a/x", "a/deep/é", "a0", "run"]) await writeFile(join(work, name), `${name}\n`);
  await writeFile(Buffer.from(`${work}/latin-\xe9`, "latin1"), "x");
  await chmod(join(work, "run"), 0o755);
  await symlink("../nowhere", join(work, "a", "link"));
  git(work, "add", ".");
  git(work, "commit", "--quiet", "-m", "odd");
  await fetcher().fetch({ url: `file://${work}`, directory: await newDirectory() });
  // This command compares only the stat data in the index, and does not read the files.
  expect(git(target, "diff-files", "--name-only")).toBe("");
  expect(git(target, "status", "--porcelain")).toBe("");
  expect(git(target, "fsck")).toBe("");
  expect(git(target, "config", "remote.origin.url")).toBe(`file://${work}`);
  expect(await readlink(join(target, "a", "link"))).toBe("../nowhere");
  await rm(join(target, "a-b"));
  expect(git(target, "diff-files", "--name-only")).toBe("a-b");
});

test("partial clones from a previous agent are removed at startup", async () => {
  const privateRoot = await mkdtemp(join(base, "private-"));
  await mkdir(join(privateRoot, "kruntimes-git-x", "checkout"), { recursive: true });
  await writeFile(join(privateRoot, "other"), "");
  await removeLeftClones(privateRoot);
  expect(await readdir(privateRoot)).toEqual(["other"]);
  await fetcher({ privateRoot }).fetch({ url: url(), directory: await newDirectory() });
  expect(await readdir(privateRoot)).toEqual(["other"]);
});

/** Builds credentials from a Secret with these values. */
const secret = (url: string, values: Record<string, string>) =>
  gitCredentials(url, "git", new Map(Object.entries(values).map(([key, value]) => [key, Buffer.from(value)])));

test("ssh uses the Secret's key only with known hosts, keeps it private, and deletes it afterwards", async () => {
  const { environment, log } = await fakeSsh('exec sh -c "$last"');
  const url = `ssh://git@example.com${repository}`;
  const credentials = secret(url, { "ssh-privatekey": "KEY", known_hosts: "example.com ...\n" });
  const request = { url, ref: "v1", credentials };
  const { commit } = await fetcher({ environment }).fetch({ ...request, directory: await newDirectory() });
  expect(commit).toBe(first);
  const called = await readFile(log, "utf8");
  expect(called).toMatch(/^-rw------- .*key$/m);
  expect(called).toMatch(/^KEY$/m);
  expect(called).toMatch(/^StrictHostKeyChecking=yes$/m);
  expect(called).toMatch(/^git@example\.com$/m);
  const key = /^-i\n(.*)$/m.exec(called)?.[1] ?? "";
  await expect(readFile(key)).rejects.toThrow(/ENOENT/);
});

test("git gets the Secret's username and password only for the URL's host", async () => {
  const url = "https://example.com:8443/a";
  const credentials = secret(url, { username: "ada\n", password: "p=ss \\word", "ca.crt": "CA" });
  const access = { home: base, url: parseGitUrl(url), credentials };
  for (const [name, content] of Object.entries(secretFiles(credentials))) await writeFile(join(base, name), content);
  const fill = (host: string) =>
    execFileSync("git", [...gitOptions(access), "credential", "fill"], {
      input: `protocol=https\nhost=${host}\n\n`,
      env: gitEnvironment(process.env, access),
      encoding: "utf8",
      stdio: ["pipe", "pipe", "pipe"],
    });
  expect(fill("example.com:8443")).toMatch(/username=ada\npassword=p=ss \\word\n/);
  expect(() => fill("evil.example.com")).toThrow(/could not read Username/);
  expect(JSON.stringify([gitOptions(access), gitEnvironment({}, access)])).not.toContain("p=ss");
});

test("git receives only the environment variables that it needs", () => {
  const env = gitEnvironment(
    { PATH: "/bin", TOKEN: "x", GIT_DIR: "/evil", HOME: "/root", https_proxy: "http://p" },
    { home: "/h", url: parseGitUrl("https://e.com/a") },
  );
  expect(env).toMatchObject({ PATH: "/bin", HOME: "/h", https_proxy: "http://p:80", GIT_ALLOW_PROTOCOL: "https" });
  expect(env).not.toHaveProperty("TOKEN");
  expect(env).not.toHaveProperty("GIT_DIR");
});

/** Returns a sleep duration that no other process on the machine uses. */
const forever = (which: number) => String(which * 10_000_000 + process.pid);

/** Returns the ids of the processes with this command line in /proc (NUL-terminated arguments). */
async function processes(...command: string[]): Promise<string[]> {
  const found: string[] = [];
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    const line = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
    if (line === `${command.join("\0")}\0`) found.push(pid);
  }

  return found;
}

test("an abort kills git and its helpers at once", async () => {
  const { environment, log } = await fakeSsh(`exec sleep ${forever(1)}`);
  const url = "git@example.com:a";
  const credentials = secret(url, { "ssh-privatekey": "K", known_hosts: "example.com ..." });
  const abort = new AbortController();
  const request = { url, credentials, directory: await newDirectory() };
  const fetching = fetcher({ environment }).fetch(request, abort.signal);
  await expect.poll(() => readFile(log, "utf8").catch(() => "")).toContain("example.com");
  await expect.poll(() => processes("sleep", forever(1))).not.toEqual([]);
  abort.abort(new Error("cancelled"));
  await expect(fetching).rejects.toThrow("cancelled");
  await expect.poll(() => processes("sleep", forever(1))).toEqual([]);
});

test("times out if the server does not respond", async () => {
  const { environment } = await fakeSsh(`exec sleep ${forever(2)}`);
  const url = "git@example.com:a";
  const credentials = secret(url, { "ssh-privatekey": "K", known_hosts: "example.com ..." });
  const request = { url, credentials, directory: await newDirectory() };
  await expect(fetcher({ environment, fetchTimeoutMs: 200 }).fetch(request)).rejects.toThrow(
    /could not fetch HEAD: git timed out/,
  );
  await expect.poll(() => processes("sleep", forever(2))).toEqual([]);
});

test("truncates excessive error output", async () => {
  const { environment } = await fakeSsh("head -c 5000000 /dev/zero | tr '\\0' 'e' >&2; exit 1");
  const url = "git@example.com:a";
  const credentials = secret(url, { "ssh-privatekey": "K", known_hosts: "example.com ..." });
  const error = await fetcher({ environment })
    .fetch({ url, credentials, directory: await newDirectory() })
    .catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(SourceFailedError);
  expect(error instanceof Error && error.message.length).toBeLessThan(3000);
});

test("adds up sizes regardless of chunk boundaries and file names", () => {
  const listing = Buffer.from(
    `100644 blob ${"a".repeat(40)}     120\ta\nb\0${`160000 commit ${"b".repeat(40)}       -\tmodule\0`}100755 blob ${"c".repeat(40)}       7\t100644 blob x  999\tü\0`,
  );
  for (const size of [1, 5, 1000]) {
    const tree = new TreeSize();
    for (let at = 0; at < listing.length; at += size) tree.push(listing.subarray(at, at + size));
    expect(tree).toMatchObject({ bytes: 127, files: 2 });
  }
});

test("a repository that uses SHA-256 is rejected with a remedy, whatever the ref is", async () => {
  const other = join(base, "sha256");
  git(base, "init", "--quiet", "--object-format=sha256", other);
  git(other, "commit", "--quiet", "--allow-empty", "-m", "one");

  for (const ref of ["HEAD", "main", git(other, "rev-parse", "HEAD")]) {
    const fetching = fetcher().fetch({ url: `file://${other}`, ref, directory: await newDirectory() });
    await expect(fetching).rejects.toThrow(/uses SHA-256 .*; upload the files from a folder/);
  }
});
