import { expect } from "vitest";
import { readUntil } from "../output.ts";
import type { Scenarios } from "../scenario.ts";

export const sessionScenarios: Scenarios = {
  async "a command streams its input and output, runs on a terminal, and can be cancelled"({ open }) {
    const session = await open();
    const echo = await session.spawn('read -r line; echo "got $line"; cat >&2; exit 4', { input: true });
    await echo.write("first\n");
    await echo.write(Buffer.from("second"));
    await echo.end();
    const output = { stdout: "", stderr: "" };
    for await (const { stream, data } of echo.output) output[stream] += data.toString();
    expect(output).toEqual({ stdout: "got first\n", stderr: "second" });
    expect(await echo.result).toEqual({ exitCode: 4 });

    const script = 'stty size; until [ "$(stty size)" = "30 100" ]; do sleep 0.02; done; echo resized; sleep 600';
    const terminal = await session.spawn(script, { input: true, terminal: { columns: 80, rows: 24 } });
    expect(await terminal.started).toBe(true);
    await readUntil(terminal, "resized", async (text) => {
      if (text.includes("24 80")) await terminal.resize({ columns: 100, rows: 30 });
    });
    await terminal.cancel();
    await expect(Promise.resolve(terminal.result)).rejects.toMatchObject({
      name: "OperationFailedError",
      reason: "Cancelled",
    });

    await expect(session.exec("sleep 600", { timeoutSeconds: 0.05 })).rejects.toMatchObject({ reason: "TimedOut" });
  },
};
