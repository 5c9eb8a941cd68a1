import { expect, test } from "vitest";
import { parseFlags } from "#runtime/executor/command.ts";

test("accepts an interpreter by name, or a command word by word", () => {
  expect(parseFlags(["--socket=/run/s", "--interpreter=python"])).toEqual({
    socketPath: "/run/s",
    interpreter: "python",
  });
  expect(parseFlags(["--socket=/run/s", "--command=ruby", "--command=-W0"])).toEqual({
    socketPath: "/run/s",
    command: ["ruby", "-W0"],
  });
});

const bad: Record<string, { args: string[]; message: string }> = {
  "no socket": { args: ["--interpreter=bash"], message: "--socket=PATH is required" },
  "an empty socket": { args: ["--socket=", "--interpreter=bash"], message: "--socket=PATH is required" },
  "nothing to run scripts": {
    args: ["--socket=/s"],
    message: "--interpreter or --command is required; supported interpreters: bash, python, node",
  },
  "an unknown interpreter": { args: ["--socket=/s", "--interpreter=perl"], message: "unknown --interpreter=perl" },
  both: { args: ["--socket=/s", "--interpreter=bash", "--command=sh"], message: "not both" },
  "an unknown flag": { args: ["--socket=/s", "--interpreter=bash", "--verbose"], message: "--verbose" },
};

test.each(Object.entries(bad))("rejects %s with advice", (_, { args, message }) => {
  expect(() => parseFlags(args)).toThrow(message);
});
