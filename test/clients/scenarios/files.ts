import { expect } from "vitest";
import type { Scenarios } from "../scenario.ts";

export const sessionScenarios: Scenarios = {
  async "stat, exists and a watch see what a command and the file operations do"({ open }) {
    const session = await open();
    await session.writeFile("src/a", "12345", { mode: 0o750 });
    await using watch = await session.watch(".", { recursive: true, exclude: ["ignored"] });
    const { stdout } = await session.exec(
      "mkdir ignored; ln -s src/a link; ln -s absent broken; printf 6 >> src/a; id -u",
    );
    await session.makeDirectory("done");
    const events = new Set<string>();
    const expected = ["Created broken", "Created done", "Created link", "Modified src/a"];
    for await (const { type, path } of watch) {
      events.add(`${type} ${path}`);
      if (expected.every((event) => events.has(event))) break;
    }

    expect([...events].sort()).toEqual(expected);

    expect(await session.stat("link")).toMatchObject({ name: "link", kind: "Symlink", target: "src/a" });
    const file = { kind: "File", sizeBytes: 6, mode: 0o750, uid: Number(stdout) };
    expect(await session.stat("link", { followLinks: true })).toMatchObject(file);
    await expect(session.stat("absent")).rejects.toMatchObject({ name: "OperationFailedError", reason: "NotFound" });
    await expect(session.watch("absent")).rejects.toMatchObject({ name: "OperationFailedError", reason: "NotFound" });

    await session.copy("src/a", "b");
    await session.rename("b", "c");
    await session.remove("done");
    const paths = [".", "link", "c", "b", "done", "broken", "c/below"];
    const found = await Promise.all(paths.map((path) => session.exists(path)));
    expect(found).toEqual([true, true, true, false, false, false, false]);
    const chunks = await Array.fromAsync(session.readStream("c", { offset: 1, length: 2 }));
    expect(Buffer.concat(chunks).toString()).toBe("23");
  },

  async "a download does not widen permissions, and replaces repository metadata only if asked"({
    open,
    directory,
    shell,
  }) {
    const session = await open();
    await session.exec("mkdir -p project/.git; cd project; echo theirs | tee .git/config > key; chmod 755 key");
    const out = `${directory}/repository`;
    expect(await session.downloadFolder("project", out)).toMatchObject({ fileCount: 2, skipped: [] });
    await shell("cd repository; echo mine | tee .git/config > key; chmod 600 key");
    expect((await session.downloadFolder("project", out)).skipped).toEqual([
      { path: "project/.git", reason: expect.stringContaining("repository metadata") },
    ]);
    expect(await shell("cd repository; cat .git/config key; stat -c %a key")).toBe("mine\ntheirs\n600\n");
    await session.downloadFolder("project/.git", `${out}/.git`);
    expect(await shell("cat repository/.git/config")).toBe("theirs\n");
  },

  async "an upload has the files that Git tracks or would add, without untracked secrets"({ open, directory, shell }) {
    const session = await open();
    await shell(`git init -q in; cd in; echo '*.csv' > .gitignore; touch .env .env.test new tracked.csv ignored.csv
      git add -f .env.test tracked.csv; ln -s .env link`);
    const { skipped } = await session.uploadFolder(`${directory}/in`, "project");
    expect(skipped).toEqual([
      { path: `${directory}/in/.env`, reason: "may contain secrets" },
      { path: `${directory}/in/.git`, reason: "Git data" },
      { path: `${directory}/in/ignored.csv`, reason: "ignored by Git" },
      { path: `${directory}/in/link`, reason: "links to an ignored file" },
    ]);
    await session.downloadFolder("project", `${directory}/out`);
    expect(await shell("LC_ALL=C ls -A out | xargs")).toBe(".env.test .gitignore new tracked.csv\n");
  },

  async "a folder is uploaded and downloaded, and no link leads out of it"({ open, directory, shell }) {
    const session = await open();
    await shell(`mkdir -p in/bin in/empty out outside; echo tool > in/bin/tool; chmod 755 in/bin/tool; echo secret > outside/key
      ln -s bin/tool in/alias; ln -s ../outside in/escape`);
    expect(await session.uploadFolder(`${directory}/in`, "project")).toEqual({
      fileCount: 2,
      sizeBytes: 10,
      skipped: [{ path: `${directory}/in/escape`, reason: "it is a link that leaves the folder" }],
    });
    await session.exec("ln -s /etc project/etc");
    expect(await session.downloadFolder("project", `${directory}/out`)).toEqual({
      fileCount: 2,
      sizeBytes: 10,
      skipped: [{ path: "project/etc", reason: "it is a link" }],
    });
    expect(await shell("cd out; find . | sort | xargs; test -x bin/tool && cat alias")).toBe(
      ". ./alias ./bin ./bin/tool ./empty\ntool\n",
    );

    await shell("rm -r out/*; ln -s ../outside out/bin; ln -s ../outside/key out/alias");
    await expect(session.downloadFolder("project", `${directory}/out`)).rejects.toMatchObject({
      reason: "FileFailed",
      message: expect.stringContaining("could not copy 2 of the entries"),
    });
    await expect(session.downloadFolder("project", `${directory}/small`, { maxBytes: 4 })).rejects.toMatchObject({
      name: "RangeError",
    });
    expect(await shell("ls outside; cat outside/key; find small -type f")).toBe("key\nsecret\n");
  },
};
