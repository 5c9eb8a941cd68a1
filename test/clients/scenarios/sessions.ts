import { expect } from "vitest";
import type { Scenarios } from "../scenario.ts";

export const sessionScenarios: Scenarios = {
  async "a command returns its output and exit code, and sees the session's variables and files"({ open }) {
    const session = await open({ env: { MY_NAME: "world" } });
    await session.writeFile("notes/first", Buffer.from([0, 255]));
    expect(await session.exec('echo "hello $MY_NAME"; wc -c < notes/first >&2; exit 3')).toEqual({
      exitCode: 3,
      stdout: "hello world\n",
      stderr: "2\n",
    });
    expect(await session.readFile("notes/first")).toEqual(Buffer.from([0, 255]));
    await expect(session.readFile("absent")).rejects.toMatchObject({ reason: "NotFound" });
  },
};

export const scenarios: Scenarios = {
  async "opening a session on a Runtime that does not exist fails"({ open }) {
    await expect(open({ runtime: "absent" })).rejects.toMatchObject({ name: "StatusError", code: 404 });
  },
};
