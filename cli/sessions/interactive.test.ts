import { Readable } from "node:stream";
import { expect, test } from "vitest";
import type { SessionCommand } from "#sdk/sessions/sandbox.ts";
import { fakeEnvironment } from "../testing/fake-environment.ts";
import { attachTerminal } from "./interactive.ts";

test("a shell that cannot start reports the cause after the terminal has left raw mode", async () => {
  const { env, err } = fakeEnvironment();
  const input = { isTerminal: true, open: () => ({ bytes: Readable.from([]), close: () => err.write("restored\n") }) };
  const result = Promise.resolve({ exitCode: 126, message: "sh cannot be started" });
  const command = { output: Readable.from([]), result } as unknown as SessionCommand;
  expect(await attachTerminal(command, { ...env, input })).toBe(126);
  expect(err.text).toBe("restored\nkrt: sh cannot be started\n");
});
