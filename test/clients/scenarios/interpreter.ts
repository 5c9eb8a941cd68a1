import { expect } from "vitest";
import type { ScenarioContext, Scenarios } from "../scenario.ts";

const report = `import os, sys
class Report:
    def __repr__(self): return "report"
    def _repr_png_(self): return bytes([0, 255])
    def _repr_json_(self): return {"total_rows": [1]}
print("größe")
os.system("echo $ONCE >&2")
display(Report())
x * 7`;

/** Hides IPython, which some machines have. It starts slowly, and the clients cannot tell the difference. */
async function withPlainPython(open: ScenarioContext["open"]) {
  const session = await open({ env: { PYTHONPATH: "plain" } });
  await session.writeFile("plain/sitecustomize.py", "import sys; sys.modules['IPython'] = None");
  return session;
}

export const sessionScenarios: Scenarios = {
  async "code keeps its variables, streams its output, and returns results, errors and interrupts"({ open }) {
    const session = await withPlainPython(open);
    await session.runCode("x = 6");
    const streamed = { stdout: "", results: 0 };
    const execution = await session.runCode(report, {
      env: { ONCE: "child" },
      onStdout: (text: string) => {
        streamed.stdout += text;
      },
      onResult: () => void streamed.results++,
    });
    expect(execution).toMatchObject({ stdout: "größe\n", stderr: "child\n", text: "42", executionCount: 2 });
    expect(execution.results).toMatchObject([
      { isLastValue: false, text: "report", png: Buffer.from([0, 255]), json: { total_rows: [1] } },
      { isLastValue: true, formats: { "text/plain": "42" } },
    ]);
    await expect.poll(() => streamed, { timeout: 60_000 }).toEqual({ stdout: "größe\n", results: 2 });
    expect((await session.runCode("int('x')")).error).toMatchObject({
      name: "ValueError",
      traceback: expect.stringContaining("int('x')"),
    });

    const sleep = "import time; print('asleep'); time.sleep(600)";
    const asleep = Promise.withResolvers<void>();
    const interrupted = session.runCode(sleep, { onStdout: () => asleep.resolve() });
    await asleep.promise;
    await session.interrupt();
    expect((await interrupted).error?.name).toBe("KeyboardInterrupt");
    await expect(session.runCode(sleep, { timeoutSeconds: 0.05 })).rejects.toMatchObject({
      name: "OperationFailedError",
      reason: "TimedOut",
    });
    expect((await session.runCode("x")).text).toBe("6");
    await expect(session.runCode("print('last'); os._exit(3)")).rejects.toMatchObject({
      reason: "Lost",
      stdout: "last\n",
    });
  },
};

export const scenarios: Scenarios = {
  async "a context can be created, listed, restarted and removed"({ open }) {
    const session = await withPlainPython(open);
    expect(await session.createContext({ name: "own", env: { OF: "own" } })).toMatchObject({
      name: "own",
      language: "python",
      state: "Idle",
    });
    expect((await session.runCode("import os; x = os.getenv('OF'); x", { context: "own" })).text).toBe("'own'");
    expect((await session.listContexts()).map(({ name }) => name)).toEqual(["python", "javascript", "own"]);
    await session.restartContext("own");
    expect((await session.runCode("x", { context: "own" })).error?.name).toBe("NameError");
    await session.removeContext("own");
    await expect(session.runCode("x", { context: "own" })).rejects.toMatchObject({ reason: "NotFound" });
  },
};
