import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, describe, expect, test, vi } from "vitest";
import type { SessionOperation, SessionResult } from "#api/sessions/api.ts";
import { directDisk } from "#files/direct-disk.ts";
import { openSystemFiles, type SystemFiles } from "#files/system-files.ts";
import { type RawEntry, tar } from "#runtime/artifacts/testing/archives.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { checkOperation } from "./check-message.ts";
import { Extraction, extractLimits } from "./extract.ts";
import { FileOperations } from "./file-operations.ts";
import { Operation } from "./operation.ts";

let base: string;
let work: string;
let files: SystemFiles;
let clock: VirtualClock;
let operations: FileOperations;
let count = 0;
const never = new AbortController().signal;

// The volume is reached through a link, as it is on macOS. `other` belongs to another Run.
beforeEach(async () => {
  base = realpathSync(mkdtempSync(join(tmpdir(), "session-")));
  const script = "mkdir -p real/work/d real/home real/tmp real/other; ln -s real volume; echo secret > real/other/file";
  execFileSync("sh", ["-ec", script], { cwd: base });
  work = `${base}/volume/work`;
  files = await openSystemFiles(`${base}/volume`, directDisk);
  clock = new VirtualClock();
  const platformEnv = { HOME: `${base}/volume/home`, TMPDIR: `${base}/volume/tmp` };
  operations = new FileOperations(
    { files, clock, base: { workingDir: work, platformEnv } },
    new AbortController().signal,
  );
  sh("printf one > d/a");
  return () => rmSync(base, { recursive: true, force: true });
});

const output = (script: string): Buffer => execFileSync("sh", ["-ec", `umask 022; ${script}`], { cwd: work });
const sh = (script: string): string => output(script).toString().trim();

/** Returns the result and the output of an operation, or throws `REASON: MESSAGE`. */
async function perform(
  request: SessionOperation,
  input: string | Buffer = "",
): Promise<SessionResult & { text: string }> {
  const problem = checkOperation(request);
  if (problem !== undefined) throw new Error(`Invalid: ${problem}`);

  const id = `op-${count++}`;
  const operation = new Operation(
    { id, digest: "", text: "", terminal: false, background: false, isCommand: false },
    { perform: () => {}, onAcknowledged: () => {} },
  );
  const performing = operations.perform(operation, request, never);
  void operations.upload(id)?.take(0, Buffer.from(input), true);
  await performing;
  let text = "";
  for await (const event of operation.after(0, never)) {
    if (event.type === "output") text += Buffer.from(event.data).toString();
    if (event.type === "failed") throw new Error(`${event.reason}: ${event.message}`);
    if (event.type === "completed") return { ...event.result, text };
  }

  throw new Error("the operation did not end");
}

const read = async (path: string): Promise<string> => (await perform({ readFile: { path } })).text;

describe("paths", () => {
  test("ordinary spellings and links inside the session lead to the same file", async () => {
    sh(
      `ln -s d dir; ln -s dir/a file; ln -s "$(pwd -P)/d" absolute; ln -s ../work/d ../home/d; mkdir d/e; ln -s d/e deep`,
    );
    const paths = ["./d/a", "d//a", "d/./a", "d/../d/a", `${work}/d/a`, `${sh("pwd -P")}/d/a`];
    for (const path of [...paths, "dir/a", "file", "absolute/a", "~/d/a", "deep/../a"]) {
      expect([path, await read(path)]).toEqual([path, "one"]);
    }

    for (const path of ["d/", "./d/.", "dir"]) {
      expect((await perform({ listFiles: { path } })).files).toMatchObject([{ name: "a" }, { name: "e" }]);
    }
  });

  test("~ is the home directory, and names can contain any character", async () => {
    for (const path of ["~/x", "./~/y", "~z", `${base}/volume/tmp/t`, "a\tb\nc"])
      await perform({ writeFile: { path } }, "1");
    expect(sh("cat ../home/x ./~/y ./~z ../tmp/t a?b?c")).toBe("11111");
  });

  test.each<[string, RegExp]>([
    ["", /path is empty/],
    ["a\0", /NUL/],
    ["n".repeat(256), /longer than 255 bytes/],
    ["../other/file", /outside the session; use a relative path/],
    ["~/../other/file", /outside the session/],
    ["/d/a", /outside the session; use a path relative to the session's working directory/],
    ["out/file", /outside the session \("out" is a link to "..\/other"\)/],
    ["absolute", /outside the session \("absolute" is a link/],
    ["self/../other/file", /outside the session/],
    ["sibling/file", /outside the session/],
    ["loop", /more than 40 links/],
    [".kruntimes/x", /reserved name/],
  ])("%j is rejected with the rule", async (path, rule) => {
    sh(
      `ln -s ../other out; ln -s ${base}/real/other/file absolute; ln -s . self; ln -s loop loop; ln -s ../work2 sibling`,
    );
    const requests: SessionOperation[] = [
      { readFile: { path } },
      { writeFile: { path } },
      { writeFile: { path, append: true } },
      { listFiles: { path } },
      { makeDirectory: { path } },
      { extract: { path } },
      { copy: { from: path, to: "x" } },
      { copy: { from: "d/a", to: path } },
    ];
    for (const request of requests) await expect(perform(request, "x")).rejects.toThrow(rule);
    expect(sh("cat ../other/*; ls ..")).toBe("secret\nhome\nother\ntmp\nwork");
  });

  test.each<SessionOperation>([
    { readFile: { path: "d/file" } },
    { writeFile: { path: "d/file" } },
    { writeFile: { path: "d/file", append: true } },
    { remove: { path: "d/file" } },
    { listFiles: { path: "d" } },
  ])("%j fails if a link is swapped in after the path was resolved", async (request) => {
    const resolve = operations.paths.resolve.bind(operations.paths);
    operations.paths.resolve = (path, last) => resolve(path, last).finally(() => sh("mv d old; ln -s ../other d"));
    await expect(perform(request, "x")).rejects.toThrow(/symbolic link/);
    expect(sh("cat ../other/*")).toBe("secret");
  });

  test("remove and rename act on a link, not on its target", async () => {
    sh("ln -s d dir; ln -s ../other out");
    await perform({ rename: { from: "dir", to: "moved" } });
    await perform({ remove: { path: "moved/" } });
    await perform({ remove: { path: "out" } });
    expect(sh("ls; cat d/a ../other/file")).toBe("d\nonesecret");
    for (const path of ["./", "~", work, "d/.."])
      await expect(perform({ remove: { path } })).rejects.toThrow(/^Invalid/);
  });

  test("a file is copied or moved into a destination that ends with a slash", async () => {
    await perform({ copy: { from: "d/a", to: "~/" } });
    await perform({ rename: { from: "d/a", to: "." } });
    expect(sh("cat ../home/a a; ls d")).toBe("oneone");
    await expect(perform({ writeFile: { path: "new/" } })).rejects.toThrow("add a file name");
  });

  test("a command can start in any directory of the session", () => {
    const directories = [undefined, "./d/", "~/x", `${base}/real/work`].map((directory) =>
      operations.paths.commandDirectory(directory),
    );
    expect(directories).toEqual([work, `${work}/d`, `${base}/volume/home/x`, work]);
    expect(() => operations.paths.commandDirectory(`${work}/../other`)).toThrow(/directory: .* outside the session/);
  });
});

describe("writing", () => {
  test.each<SessionOperation>([
    { writeFile: { path: "link" } },
    { writeFile: { path: "link", append: true } },
    { copy: { from: "new", to: "link" } },
  ])("%j keeps the link and the mode", async (request) => {
    sh("chmod 750 d/a; ln -s d/a link; printf two > new");
    await perform(request, "two");
    expect(sh("readlink link; cat d/a")).toMatch(/^d\/a\n(one)?two$/);
    expect(statSync(`${work}/d/a`).mode & 0o777).toBe(0o750);
  });

  test("an explicit mode wins, a dangling link gets its target, and a pipe is not replaced", async () => {
    sh("ln -s d/new link; mkfifo pipe");
    await perform({ writeFile: { path: "d/a", mode: 0o600, append: true } }, "x");
    await perform({ writeFile: { path: "link", mode: 0o700 } }, "x");
    expect((await perform({ listFiles: { path: "d" } })).files).toMatchObject([{ mode: 0o600 }, { mode: 0o700 }]);
    await expect(perform({ writeFile: { path: "pipe" } })).rejects.toThrow("pipe is a pipe, socket or device");
  });

  test("appends change the file in place, and none of several concurrent appends is lost", async () => {
    const { ino } = statSync(`${work}/d/a`);
    const paths = ["d/a", "d/new"].flatMap((path) => Array.from({ length: 10 }, () => path));
    await Promise.all(paths.map((path) => perform({ writeFile: { path, append: true } }, "x")));
    expect(sh("cat d/a; echo; cat d/new; echo; ls -A d")).toBe("onexxxxxxxxxx\nxxxxxxxxxx\na\nnew");
    expect(statSync(`${work}/d/a`).ino).toBe(ino);
  });

  test("an append does not change a file outside the session through a hard link", async () => {
    sh("ln ../other/file hard");
    expect(await perform({ writeFile: { path: "hard", append: true } }, "more")).toMatchObject({ sizeBytes: 11 });
    expect(sh("cat ../other/file hard; ls -A")).toBe("secret\nsecret\nmored\nhard");
  });

  test("an append that fails is undone", async () => {
    async function* failing(): AsyncGenerator<Uint8Array> {
      yield Buffer.from("half");
      throw new Error("broken");
    }

    await expect(files.appendFile(`${work}/d/a`, failing())).rejects.toThrow("broken");
    expect(sh("cat d/a")).toBe("one");
  });

  test("a copied directory keeps its links and unusual names", async () => {
    sh("ln -s a d/link; ln -s ../../other d/out; printf tab > 'd/x\ty'; ln -s d self");
    await perform({ copy: { from: "d/", to: "e" } });
    expect(sh("readlink e/link e/out; cat e/x?y")).toBe("a\n../../other\ntab");
    await expect(perform({ copy: { from: "d", to: "self/e" } })).rejects.toThrow("into itself");
  });
});

describe("listing", () => {
  async function list(path: string, limit: number, cursorOf = (page: SessionResult) => page.next): Promise<string[]> {
    const names: string[] = [];
    for (let after = ""; ; ) {
      const page = await perform({ listFiles: { path, limit, after } });
      names.push(...(page.files ?? []).map(({ name }) => name));
      if (page.next === undefined) return names;

      after = cursorOf(page) ?? "";
    }
  }

  test("the directory is read once, and each entry is examined once", async () => {
    sh("cd d; seq 100 299 | xargs touch");
    const names = vi.spyOn(directDisk, "names");
    const find = vi.spyOn(directDisk, "find");
    expect((await list("d", 10)).join("\n")).toBe(sh("LC_ALL=C ls d"));
    expect([names.mock.calls.length, find.mock.calls.length]).toEqual([1, 201]);
    vi.restoreAllMocks();
  });

  test("deleted entries are skipped, and new entries appear in a new listing or after a minute", async () => {
    sh("cd d; touch b c e");
    await perform({ listFiles: { path: "d", limit: 1 } });
    sh("cd d; rm b; touch bb");
    const second: SessionOperation = { listFiles: { path: "d", limit: 1, after: "a" } };
    expect(await perform(second)).toMatchObject({ files: [{ name: "c" }], next: "c" });
    await clock.elapse(60_000);
    expect(await perform(second)).toMatchObject({ files: [{ name: "bb" }] });
    sh("touch d/f");
    expect(await list("d", 1)).toEqual(["a", "bb", "c", "e", "f"]);
  });

  test.runIf(process.platform === "linux")("names that are not UTF-8 are marked, and paging ends", async () => {
    sh(String.raw`cd d; touch "$(printf 'f\377')" "$(printf 'f\200')" fé; ln -s a link`);
    expect(await list("d", 1)).toEqual(["a", "fé", "f\uFFFD", "f\uFFFD", "link"]);
    // Older Python clients send the last name instead of `next`.
    expect(await list("d", 1, (page) => page.files?.at(-1)?.name)).toEqual(["a", "fé", "f\uFFFD", "link"]);
    expect((await perform({ listFiles: { path: "d", after: "fé" } })).files).toMatchObject([
      { validName: false },
      { validName: false },
      { kind: "Symlink", target: "a" },
    ]);
  });

  test("a page with long names fits in one message", async () => {
    sh(`cd d; seq 800 | sed 's/$/${"\x01".repeat(250)}/' | xargs touch`);
    expect(JSON.stringify(await perform({ listFiles: { path: "d", limit: 1000 } })).length).toBeLessThan(1024 * 1024);
    expect(await list("d", 1000)).toHaveLength(801);
  });
});

describe("extract", () => {
  const extract = (archive: Buffer): Promise<unknown> => perform({ extract: { path: "./out/" } }, archive);

  test.each(["-cz", "-c", "--format=pax -cz"])(
    "an archive from tar %s is unpacked, also a second time",
    async (flags) => {
      const long = "n".repeat(150);
      sh(
        `cd d; mkdir sub empty; echo 'echo ran' > sub/${long}; chmod 700 sub/${long}; ln -s sub/${long} run; ln a hard`,
      );
      sh("cd d; ln -s ../a sub/up; ln -s missing dangling; echo > 'x\ty'; touch -t 200102030405 a");
      const archive = output(`tar ${flags} -f - -C d .`);
      await extract(archive);
      sh("echo changed > out/a");
      await extract(archive);
      const describeTree = "find . | sort; readlink run sub/up dangling; ./run; cat hard sub/up";
      expect(sh(`cd out; ${describeTree}`)).toBe(sh(`cd d; ${describeTree}`));
      expect(statSync(`${work}/out/a`).mtimeMs).toBe(statSync(`${work}/d/a`).mtimeMs);
      expect(statSync(`${work}/out/run`).mode & 0o777).toBe(0o700);
    },
  );

  const link = (path: string, linkpath: string): RawEntry => ({ path, type: "SymbolicLink", linkpath });
  test.each<[string, RawEntry[], RegExp]>([
    ["a parent segment", [{ path: "../d/a" }], /relative path without "\.\."/],
    ["an absolute name", [{ path: "/a" }], /relative path/],
    ["a link to the outside", [link("l", "../../other")], /outside the session; link to a relative path/],
    [
      "a file below a link that leaves the destination",
      [link("l", "../d"), { path: "l/a" }],
      /outside the destination directory/,
    ],
    ["a chain of links", [link("s", "."), link("l", "s/s/../../other"), { path: "l/file" }], /outside the session/],
    ["a hard link to the outside", [{ path: "h", type: "Link", linkpath: "../../other/file" }], /relative path/],
    ["a pipe", [{ path: "p", type: "FIFO" }], /"p" has the type FIFO/],
    ["a file in place of a directory", [{ path: "x/y" }, { path: "x" }], /"x" would replace a directory/],
  ])("an archive with %s is rejected", async (_, entries, message) => {
    await expect(extract(tar(...entries))).rejects.toThrow(message);
    expect(sh("cat d/a ../other/*")).toBe("onesecret");
  });

  test("a file entry replaces a link instead of writing through it", async () => {
    await extract(tar(link("l", "../d/a"), { path: "l", content: "new" }));
    expect(sh("cat d/a out/l")).toBe("onenew");
  });

  test("another archive format is named", async () => {
    await expect(extract(Buffer.from("PK\x03\x04"))).rejects.toThrow("Invalid: the archive is a zip file");
  });

  test.each([
    [{ bytes: 5 }, /more than 5 bytes/],
    [{ entries: 1 }, /more than 1 entries/],
    [{ depth: 1 }, /more than 1 levels/],
  ])("the limit %j applies, and hard links count", async (limit, message) => {
    async function* archive(): AsyncGenerator<Uint8Array> {
      yield tar({ path: "f", content: "abc" }, { path: "x/h", type: "Link", linkpath: "f" });
    }

    const extraction = new Extraction(files, operations.paths, work, { ...extractLimits, ...limit });
    await expect(extraction.run(archive(), never)).rejects.toThrow(message);
  });
});
