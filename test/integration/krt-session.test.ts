import { execFileSync } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import type { Environment } from "#cli/environment.ts";
import { Capture } from "#cli/testing/capture.ts";
import { systemCopies } from "#sdk/sessions/copy-files.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let directory = "";

beforeAll(async () => {
  cluster = await TestCluster.start();
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec });
  await cluster.ready("bash", 1);
  directory = await mkdtemp(join(tmpdir(), "s-"));
});
afterAll(async () => {
  await cluster.stop();
  await rm(directory, { recursive: true, force: true });
});

const krt = (args: readonly string[], change: Partial<Environment> = {}) =>
  krtInProcess(join(cluster.directory, "kubeconfig"), ["session", ...args], { copies: systemCopies, ...change });

/** Types each line once the terminal shows the expected text. */
function typist(screen: Capture, lines: readonly (readonly [when: RegExp, keys: string])[]): Environment["input"] {
  return {
    isTerminal: true,
    open: () => ({
      bytes: (async function* () {
        for (const [when, keys] of lines) {
          await expect.poll(() => screen.text).toMatch(when);
          yield Buffer.from(keys);
        }
      })(),
      close() {},
    }),
  };
}

test("a session takes commands and files, and is listed until it is closed", async () => {
  expect(await krt(["start", "--name", "lab", "--env", "WHO=you"])).toEqual({ code: 0, out: "lab\n", err: "" });
  expect(await krt(["exec", "lab", "echo $WHO; echo bad >&2; exit 3"])).toEqual({
    code: 3,
    out: "you\n",
    err: "bad\n",
  });
  expect(await krt(["exec", "lab", "--", "printf", "%s.", "a", "-b"])).toMatchObject({ code: 0, out: "a.-b." });

  await mkdir(join(directory, "data/deep"), { recursive: true });
  await writeFile(join(directory, "data/deep/file"), "content");
  expect(await krt(["cp", join(directory, "data"), "lab:data"])).toMatchObject({ code: 0 });
  expect(await krt(["cp", "lab:data", join(directory, "back")])).toMatchObject({ code: 0 });
  expect(await readFile(join(directory, "back/deep/file"), "utf8")).toBe("content");
  expect(await krt(["cp", "lab:none", directory])).toMatchObject({
    code: 2,
    err: expect.stringContaining('file "none" not found'),
  });

  expect((await krt(["list"])).out).toMatch(/^lab +Ready +bash /m);
  expect((await krt(["close", "lab"])).code).toBe(0);
  expect((await cluster.finished("lab")).status?.phase).toBe("Succeeded");
  expect((await krt(["list"])).out).not.toMatch(/^lab/m);
  expect(await krt(["exec", "lab", "true"])).toMatchObject({ code: 5, err: expect.stringContaining("is Succeeded") });
});

test("a shell gets a terminal of the user's size, and Ctrl-C goes to the program in it", async () => {
  const screen = new Capture();
  const out = Object.assign(screen, { isTerminal: true });
  const input = typist(screen, [
    [/[$#] $/, "stty size; sleep 1000\r"],
    [/\n\d+ \d+/, "\x03"],
    [/\^C[\s\S]*[$#] $/, "exit 4\r"],
  ]);
  const { code } = await krt(["shell", "--command", "PS1='$ ' sh"], { out, input });
  expect(code).toBe(4);
  expect(screen.text).toContain(`${screen.rows()} ${screen.columns()}`);
});

test("a shell without a terminal suggests an alternative", async () => {
  expect(await krt(["shell"])).toMatchObject({ code: 2, err: expect.stringContaining("session exec") });
});

async function open(name: string): Promise<void> {
  await krt(["start", "--name", name]);
  onTestFinished(async () => void (await krt(["close", name])));
}

test("flags may appear between the name and the dashes, as in kubectl exec", async () => {
  await open("flags");
  expect(await krt(["exec", "flags", "--env", "A=1", "--", "sh", "-c", "echo $A $@", "sh", "--", "-i"])).toMatchObject({
    code: 0,
    out: "1 -- -i\n",
  });
  expect((await krt(["exec", "flags", "-n", "elsewhere", "--", "true"])).err).toContain("elsewhere");
  expect(await krt(["exec", "flags", "--nope", "--", "true"])).toMatchObject({
    code: 2,
    err: expect.stringContaining("--nope"),
  });
  expect((await krt(["exec", "flags", "--env", "A=2", "echo $A; echo b"])).out).toBe("2\nb\n");
  expect(await krt(["exec", "flags", "--env", "A=2", "echo", "a"])).toMatchObject({ code: 2 });
  expect(await krt(["exec", "flags", "--"])).toMatchObject({ code: 2 });
});

test("a copy keeps a single file's mode, and reports skipped entries and local errors", async () => {
  await open("copies");
  await krt(["exec", "copies", "mkdir d; echo > d/tool; chmod 755 d/tool; ln -s tool d/link"]);
  expect(await krt(["cp", "copies:d/tool", `${directory}/new/`])).toMatchObject({ code: 0 });
  expect((await stat(`${directory}/new/tool`)).mode & 0o100).toBe(0o100);
  expect(await krt(["cp", "copies:d", directory])).toMatchObject({
    code: 0,
    err: expect.stringMatching(/skipped \S*d\/link: /),
  });
  await symlink("nowhere", `${directory}/d/broken`);
  expect(await krt(["cp", `${directory}/d`, "copies:up"])).toMatchObject({
    code: 0,
    err: expect.stringContaining("d/broken"),
  });
  expect(await krt(["cp", "copies:d/tool", `${directory}/d/tool/below`])).toMatchObject({
    code: 2,
    err: expect.stringContaining("ENOTDIR"),
  });
});

test("a copy of a repository follows Git, and copies any file that you name", async () => {
  await open("git");
  const script = `git init -q repo; cd repo; echo '*.csv' > .gitignore; touch .env tracked.csv ignored.csv ../outer
    git add -f tracked.csv; ln -s ../outer link`;
  execFileSync("sh", ["-ec", script], { cwd: directory });
  const { code, err } = await krt(["cp", `${directory}/repo`, "git:"]);
  const skipped = Array.from(err.matchAll(/skipped .*repo\/(.*?): /g), ([, name]) => name);
  expect([code, skipped]).toEqual([0, [".env", ".git", "ignored.csv", "link"]]);

  for (const name of [".env", ".git"]) await krt(["cp", `${directory}/repo/${name}`, "git:repo/"]);
  const listed = await krt(["exec", "git", "cd repo; test -f .git/index && LC_ALL=C ls -A | xargs"]);
  expect(listed.out).toBe(".env .git .gitignore tracked.csv\n");
});

const oddEntries = String.raw`mkdir odd; cd odd; mkfifo pipe; ln -s nowhere dangling; ln -s loop loop; ln -s .. parent
  for name in 'a\tb' 'c\nd' 'e\377' '~' ${"n".repeat(255)} z; do echo content > "./$(printf "$name")"; done`;
const copiedNames = ["a\tb", "c\nd", "n".repeat(255), "z", "~"];
const leftOut = (err: string): string[] => [...err.matchAll(/skipped .*?odd\/(.*?): /g)].map(([, name = ""]) => name);

test("a copy in either direction names the entries that it cannot copy, and continues", async () => {
  await open("odd");
  const skipped = ["dangling", "e\uFFFD", "loop", "parent", "pipe"];
  execFileSync("sh", ["-ec", oddEntries], { cwd: directory });
  const up = await krt(["cp", `${directory}/odd`, "odd:~/"]);
  expect([up.code, leftOut(up.err)]).toEqual([0, skipped]);
  const listed = await krt(["exec", "--directory", "~/odd/", "odd", "LC_ALL=C; printf '%s/' *"]);
  expect(listed.out).toBe(`${copiedNames.join("/")}/`);

  await krt(["exec", "odd", oddEntries]);
  const down = await krt(["cp", "odd:./odd/", `${directory}/down`]);
  expect([down.code, leftOut(down.err)]).toEqual([0, skipped]);
  expect((await readdir(`${directory}/down`)).sort()).toEqual(copiedNames);
  expect(await readFile(`${directory}/down/c\nd`, "utf8")).toBe("content\n");

  expect(await krt(["cp", `${directory}/odd/pipe`, "odd:"])).toMatchObject({
    code: 2,
    err: expect.stringContaining("pipe"),
  });
  expect(await krt(["cp", "odd:odd/z", `${directory}/odd/pipe`])).toMatchObject({ code: 2 });
  expect((await krt(["cp", "odd:/odd/z", directory])).err).toContain("relative");
});

test("a copy follows a link that you name, but a directory from a session cannot write through one", async () => {
  await open("links");
  await krt(["exec", "links", "mkdir l; echo new > l/a; echo new > l/b; chmod 755 l/a; ln -s l/a latest"]);
  execFileSync("sh", ["-ec", "mkdir l; echo old > kept; ln -s ../kept l/a"], { cwd: directory });
  expect(await krt(["cp", "links:l", directory])).toMatchObject({
    code: 1,
    err: expect.stringMatching(/could not copy \S*l\/a: /),
  });
  const contents = () => Promise.all(["kept", "l/b"].map((name) => readFile(join(directory, name), "utf8")));
  expect(await contents()).toEqual(["old\n", "new\n"]);
  expect(await krt(["cp", "links:latest", `${directory}/l/a`])).toMatchObject({ code: 0 });
  expect(await contents()).toEqual(["new\n", "new\n"]);
  // Only a new file gets the executable bit of the link's target.
  expect((await stat(`${directory}/kept`)).mode & 0o100).toBe(0);
  expect(await krt(["cp", "links:latest", `${directory}/l/c`])).toMatchObject({ code: 0 });
  expect((await stat(`${directory}/l/c`)).mode & 0o100).toBe(0o100);
});

test("Ctrl-C while a session waits for its Pod leaves none behind, and a task is not closed", async () => {
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { metadata: { name: "empty", namespace }, spec: { ...spec, replicas: 0 } });
  await cluster.create(runs, {
    metadata: { name: "task", namespace },
    spec: { runtime: "empty", source: { inline: "true" } },
  });
  expect(await krt(["close", "--now", "task"])).toMatchObject({
    code: 5,
    err: expect.stringContaining("not a session"),
  });
  const keys = new AbortController();
  const started = krt(["start", "--name", "waits", "-r", "empty"], { interrupted: keys.signal });
  await cluster.until(runs, "waits", () => true);
  keys.abort();
  expect((await started).code).toBe(130);
  expect((await cluster.finished("waits")).status?.phase).toBe("Cancelled");
});

test("a session on a full Runtime reports why it waits, and is cancelled at its deadline", async () => {
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, {
    metadata: { name: "single", namespace },
    spec: { ...spec, replicas: 1, capacity: { resources: { runs: 1 } } },
  });
  await cluster.ready("single", 1);
  expect((await krt(["start", "--name", "holder", "-r", "single"])).code).toBe(0);
  const err = new Capture();
  const waiting = krt(["start", "--name", "second", "-r", "single"], { err });
  await expect.poll(() => err.text).toContain("session second is waiting (InsufficientCapacity)");

  const late = await krt(["start", "--name", "third", "-r", "single", "--open-timeout", "1ms"]);
  expect(late).toMatchObject({ code: 3, err: expect.stringContaining("--open-timeout") });
  expect(late.err).toContain("autoscaling.maxReplicas");
  expect((await cluster.finished("third")).status?.phase).toBe("Cancelled");
  await krt(["close", "holder"]);
  expect((await waiting).code).toBe(0);
});

test("a background command returns its id at once and blocks neither other commands nor the close", async () => {
  await krt(["start", "--name", "server"]);
  const started = await krt(["exec", "server", "--background", "--", "sleep", "600"]);
  expect((await krt(["list", "server"])).out).toMatch(new RegExp(`${started.out.trim()} +Running`));
  expect(await krt(["exec", "server", "--shell", "sh", "--", "echo $0"])).toMatchObject({ code: 0, out: "sh\n" });
  expect(await krt(["exec", "server", "--background", "--", "nosuch", "program"])).toMatchObject({
    code: 127,
    err: expect.stringContaining("nosuch was not found"),
  });
  await krt(["close", "server"]);
  expect((await cluster.finished("server")).status?.phase).toBe("Succeeded");
});

test("DIRECTORY/. copies the contents of the directory", async () => {
  await open("contents");
  await mkdir(join(directory, "contents"));
  await writeFile(join(directory, "contents/a"), "");
  await krt(["cp", `${directory}/contents/.`, "contents:d/"]);
  expect((await krt(["exec", "contents", "ls d"])).out).toBe("a\n");
});
