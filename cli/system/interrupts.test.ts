import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

/** Runs a program that watches its interrupts, and returns what it printed. */
async function outputOf(body: string): Promise<string> {
  const program = `
    import { duplicateSignalMs, watchInterrupts } from ${JSON.stringify(import.meta.resolve("./interrupts.ts"))};
    const interrupts = watchInterrupts();
    const press = () => process.kill(process.pid, "SIGINT");
    const alive = setInterval(() => {}, 1000);
    interrupts.setGracePeriod(60_000);
    interrupts.onSecond(() => console.log("second press"));
    // Signals are handled in the order of their arrival, so this one ends the program after all presses.
    process.on("SIGUSR2", () => process.exit(0));
    ${body}
    press();`;
  return (await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program])).stdout;
}

test("the echo of Ctrl-C counts once, even if the process is too busy to handle it in time", async () => {
  const output = await outputOf(`interrupts.signal.onabort = () => {
    press();
    process.kill(process.pid, "SIGUSR2");
    for (const end = performance.now() + 2 * duplicateSignalMs; performance.now() < end; );
  };`);
  expect(output).toBe("");
});

test("Ctrl-C counts again after the time for an echo", async () => {
  const output = await outputOf(`interrupts.onSecond(() => { console.log("second press"); process.exit(0); });
    interrupts.signal.onabort = () => setInterval(press, 2 * duplicateSignalMs);`);
  expect(output).toBe("second press\n");
});

test("a command that suspends the grace period ends only after it has stopped listening", async () => {
  // Timers fire in the order of their deadlines, so a grace period that had started would end the program first.
  const output = outputOf(`interrupts.setGracePeriod(1);
    const cancel = interrupts.onSecond(() => {}, { suspendsGracePeriod: true });
    interrupts.signal.onabort = () => setTimeout(() => { console.log("still running"); cancel(); }, 50);`);
  await expect(output).rejects.toMatchObject({ code: 130, stdout: "still running\n" });
});
