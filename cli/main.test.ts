import { expect, test } from "vitest";
import { exitCodeMeanings, exitCodes } from "./exit-codes.ts";
import { runCommand } from "./main.ts";
import { fakeEnvironment, fakeFiles } from "./testing/fake-environment.ts";
import { runtime, workflow } from "./testing/manifests.ts";

const files = fakeFiles({
  "runtime.yaml": runtime,
  "workflow.yaml": workflow,
  "gpu.yaml": workflow.replace("bash", "gpu"),
  "bad.yaml": "kind: Runtime\nmetadata: {name: bash}\n",
});

async function krt(...argv: string[]) {
  const { env, out, err } = fakeEnvironment(files);
  const code = await runCommand(argv, env);
  return { code, out: out.take(), err: err.take() };
}

test("the version", async () => {
  expect(await krt("--version")).toEqual({ code: 0, out: ["1.2.3"], err: [] });
});

test("help names the commands and every exit code", async () => {
  const { code, out, err } = await krt("--help");
  expect({ code, err }).toEqual({ code: 0, err: [] });
  expect(out).toContainEqual(expect.stringMatching(/^ {2}local /));
  for (const [number, meaning] of exitCodeMeanings) {
    expect(out).toContainEqual(expect.stringMatching(new RegExp(`^ +${number} {2}${meaning}$`)));
  }
});

test("every exit code has a meaning", () => {
  expect(exitCodeMeanings.map(([code]) => code)).toEqual(Object.values(exitCodes));
});

test("help of a command has examples", async () => {
  const { code, out } = await krt("local", "run", "--help");
  expect(code).toBe(0);
  expect(out).toContain("    krt local run runtime.yaml workflow.yaml --follow");
});

const usageErrors: Record<string, { argv: string[]; want: string[] }> = {
  "a command that is misspelt": {
    argv: ["locl"],
    want: ['krt: unknown command "locl"', "     Did you mean local?"],
  },
  "a subcommand that is misspelt": {
    argv: ["local", "rn", "x"],
    want: ['krt: unknown command "local rn"', "     Did you mean run?"],
  },
  "an option that is misspelt": {
    argv: ["local", "run", "x", "--folow"],
    want: ["krt: unknown option '--folow'", "(Did you mean --follow?)", "     See krt local run --help."],
  },
  "no file": {
    argv: ["local", "run"],
    want: [
      "krt: no file specified, and there are no workflows in /src/.github/workflows",
      "     Specify the files to run, or run this command in a repository that has GitHub workflows.",
    ],
  },
  "a timeout that is not a duration": {
    argv: ["local", "run", "x", "--timeout", "soon"],
    want: [
      "krt: option '--timeout <duration>' argument 'soon' is invalid. Use a duration such as 90s, 5m or 1h.",
      "     See krt local run --help.",
    ],
  },
  "a zero timeout": {
    argv: ["local", "run", "x", "--timeout", "0s"],
    want: [
      "krt: option '--timeout <duration>' argument '0s' is invalid. Use a duration such as 90s, 5m or 1h.",
      "     See krt local run --help.",
    ],
  },
  "a missing file": {
    argv: ["local", "run", "nowhere.yaml"],
    want: ['krt: file "nowhere.yaml" not found', "     Check the path, or use `-` to read standard input."],
  },
  "a manifest with a mistake": {
    argv: ["local", "run", "bad.yaml"],
    want: [
      "bad.yaml:1:1: apiVersion is missing. Specify the API version, e.g. apiVersion: kruntimes.io/v1alpha1.",
      "krt: 1 problem in the manifests; nothing was run",
    ],
  },
  "a Runtime that is missing": {
    argv: ["local", "run", "gpu.yaml"],
    want: [
      "gpu.yaml:7:7: Runtime gpu is not defined in the files. The files define no Runtimes. Include the file that defines gpu.",
      "krt: 1 problem in the manifests; nothing was run",
    ],
  },
  "nothing to run": {
    argv: ["local", "run", "runtime.yaml"],
    want: [
      "krt: there is nothing to run: the files contain only Runtime bash",
      "     Include a file that contains a Workflow, a WorkflowRun or a Run.",
    ],
  },
};

test.each(Object.entries(usageErrors))("%s", async (_, { argv, want }) => {
  expect(await krt(...argv)).toEqual({ code: exitCodes.usage, out: [], err: want });
});

test("without a command, the help is shown as a usage error", async () => {
  const { code, out, err } = await krt();
  expect({ code, out }).toEqual({ code: exitCodes.usage, out: [] });
  expect(err[0]).toBe("Usage: krt [options] [command]");
});

test("an internal error is not reported as a user error", async () => {
  const { code, err } = await krt("local", "run", "runtime.yaml", "workflow.yaml");
  expect(code).toBe(exitCodes.platform);
  expect(err[0]).toBe("krt: internal error in krt; please report it: Error: no cluster may be started here");
});

test("Ctrl-C while a command is waiting is not an internal error", async () => {
  const { env, err } = fakeEnvironment(files);
  const interrupted = AbortSignal.abort(new Error("SIGINT"));
  const code = await runCommand(["function", "delete", "a"], {
    ...env,
    interrupted,
    connect: () => Promise.reject(interrupted.reason),
  });
  expect([code, err.take()]).toEqual([exitCodes.interrupted, []]);
});
