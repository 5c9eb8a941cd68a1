import assert from "node:assert/strict";
import fc from "fast-check";
import { CommandProcessor, CommandStream } from "#add-ons/github/runner/command-stream.ts";
import { formatCommand, parseCommand, plainLines } from "#add-ons/github/runner/commands.ts";
import { parseEnvironmentFile } from "#add-ons/github/runner/environment-files.ts";
import { entry } from "#add-ons/github/runner/run-outputs.ts";
import { StepError } from "#add-ons/github/runner/step-error.ts";
import { mutatedBytes } from "../mutate.ts";
import { defineTarget } from "../target.ts";

const examples = [
  "::set-output name=a::1%0A2\n  ::save-state name=b%2C::%25\r\n::add-mask::secret\n",
  "::stop-commands::token\n::set-env name=A::1\n::token::\n::add-path::/bin\n",
  "::group::Title\n::error file=a.ts,line=1::failed\n::endgroup::\n50%\r100%",
  "::echo::on\n##[set-output name=a;]b%3B\n::debug::text\n::add-matcher::a.json\n",
  "A=1\nB<<END\nline\n\nEND\n__proto__=x\n",
].map((text) => Buffer.from(text));
const tokens = ["::", "##[", "]", "\n", "\r", " ", "%", "%0A", "%E0", "=", "<<", ",", "name=", "é", "END0\n"];

/** Returns the log and the effects of some output that arrives in chunks of one size. */
function processed(output: Buffer, size: number): { log: Buffer; effects: unknown[] } {
  const effects: unknown[] = [];
  const record =
    (name: string) =>
    (...args: string[]) =>
      void effects.push([name, ...args]);
  const processor = new CommandProcessor(
    {
      setOutput: record("output"),
      saveState: record("state"),
      exportVariable: record("variable"),
      addPath: record("path"),
      mask: record("mask"),
      fail: record("failure"),
    },
    { debug: false, allowUnsecure: output.length % 2 === 0 },
  );
  const stream = new CommandStream((line) => processor.process(line));
  const chunks: Buffer[] = [];
  for (let at = 0; at < output.length; at += size) chunks.push(stream.push(output.subarray(at, at + size)));
  return { log: Buffer.concat([...chunks, stream.end()]), effects };
}

function checkAsFile(text: string): void {
  assert.deepEqual(parseEnvironmentFile(entry("name", text), "GITHUB_ENV"), [["name", text]]);
  try {
    for (const [name] of parseEnvironmentFile(text, "GITHUB_ENV")) assert.match(name, /^[^=\n]+$/);
  } catch (error) {
    if (!(error instanceof StepError)) throw error;
  }
}

export const workflowCommands = (neutralize = plainLines) =>
  defineTarget({
    name: "workflow-commands",
    holds:
      "the log and the effects of a step's output do not depend on how it is split into chunks, other output passes unchanged, " +
      "and text that the runner prints or writes to an environment file stays text",
    outcomes: ["with effects", "without effects"],
    inputs: fc.tuple(
      mutatedBytes(
        examples,
        tokens.map((token) => Buffer.from(token)),
      ),
      fc.integer({ min: 1, max: 20 }),
    ),
    show: ([output, size]) => `${JSON.stringify(output.toString("latin1"))} in chunks of ${size} bytes`,
    check([output, size]) {
      const whole = processed(output, output.length);
      assert.deepEqual(processed(output, size), whole);
      if (!output.includes("::") && !output.includes("##["))
        assert.deepEqual(whole.log.subarray(0, output.length), output);

      const text = output.toString();
      assert.deepEqual(processed(Buffer.from(neutralize(text)), size).effects, []);
      assert.equal(parseCommand(formatCommand("error", text).slice(0, -1))?.data, text);
      checkAsFile(text);
      return whole.effects.length > 0 ? "with effects" : "without effects";
    },
  });
