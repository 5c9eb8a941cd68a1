import { expect, test } from "vitest";
import { runCommand } from "./main.ts";
import { parseEndpoint } from "./sessions/copy.ts";
import { browserCommand } from "./system/browser.ts";
import { fakeEnvironment, fakeFiles } from "./testing/fake-environment.ts";
import { joined, runtime, workflow } from "./testing/manifests.ts";

async function krt(line: string, platform: NodeJS.Platform) {
  const { env, err } = fakeEnvironment(fakeFiles({ "ci.yaml": joined(runtime, workflow) }));
  return { code: await runCommand(line.split(" "), { ...env, platform }), err: err.text };
}

test.each(["run ci.yaml", "up", "down", "status", "reset", "pod list"])(
  "krt local %s explains what to do on macOS and Windows",
  async (words) => {
    const advice = (text: string) => ({
      code: 2,
      err: expect.stringMatching(`only on Linux\n.*${text}.*remote cluster`),
    });
    expect(await krt(`local ${words}`, "darwin")).toEqual(advice("Linux virtual machine"));
    expect(await krt(`local ${words}`, "win32")).toEqual(advice("WSL 2"));
  },
);

test.each(["--list", "--dry-run", "--help"])("krt local run %s works on any system", async (flag) => {
  expect(await krt(`local run ci.yaml ${flag}`, "darwin")).toEqual({ code: 0, err: "" });
});

test.each(["C:\\data", "c:\\data", "c:/data"])("%s is a local path on Windows", (path) => {
  expect(parseEndpoint(path, "win32")).toEqual({ path });
});

test("a session with a name of one letter is not a drive on Linux", () => {
  expect(parseEndpoint("c:/data", "linux")).toEqual({ session: "c", path: "/data" });
});

test("each desktop has a command that opens the browser", () => {
  const programs = (env: NodeJS.ProcessEnv) =>
    (["linux", "darwin", "win32"] as const).map((platform) => browserCommand(platform, env)?.[0]);
  expect(programs({})).toEqual([undefined, "open", "rundll32.exe"]);
  expect(programs({ DISPLAY: ":0" })[0]).toBe("xdg-open");
  expect(programs({ SSH_CONNECTION: "1" })).toEqual([undefined, undefined, undefined]);
});
