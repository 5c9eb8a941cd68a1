import { PassThrough } from "node:stream";
import { beforeEach, expect, test } from "vitest";
import { seededRandom } from "#kube/testing/seeded-random.ts";
import { failure, type MessageSocket, StatusError, TransportError } from "#kube/transport.ts";
import { commandOf, SessionStage } from "#runtime/testing/session-stage.ts";
import { SessionLine } from "./line.ts";

let stage: SessionStage;
let line: SessionLine;
/** What an attempt to connect fails with, if it does. */
let refusal: Error | undefined;
let over: string | undefined;
let tries: number;
let cut: (why?: Error) => void;

beforeEach(async () => {
  stage = new SessionStage();
  [refusal, over, tries] = [undefined, undefined, 0];
  const session = await stage.open();
  const socket = (from: PassThrough, to: PassThrough): MessageSocket => ({
    protocol: "",
    messages: () => from,
    send: async (bytes) => void to.write(bytes),
    close: () => void to.end(),
  });
  line = new SessionLine({
    clock: stage.clock,
    random: seededRandom(1),
    whyOver: async () => over,
    async open() {
      // A client that never pauses would never let the test go on.
      if (++tries > 1000) throw new Error("too many tries");
      if (refusal !== undefined) throw refusal;
      const [up, down] = [new PassThrough({ objectMode: true }), new PassThrough({ objectMode: true })];
      cut = (why = new TransportError("cut")) => {
        up.destroy();
        down.destroy(why);
      };
      void session.connect(socket(up, down));
      return socket(down, up);
    },
  });
  await line.connected;
  return () => line.close();
});

/** What a promise has come to after some time. */
async function after(ms: number, promise: Promise<unknown>) {
  const outcome = promise.catch((error: Error) => error.message);
  await stage.clock.elapse(ms);
  return Promise.race([outcome, "nothing yet"]);
}
const status = (code: number) => new StatusError(failure(code, "Refused", `status ${code}`));
const endless = commandOf({ durationMs: 1e9 }, { timeoutMs: 1e9 });

test("output of any size arrives once and in order over a line that breaks", async () => {
  const output = Array.from({ length: 20 }, (_, n) => ({ atMs: n * 50, data: `${n}`.padEnd(50_000) }));
  const operation = line.begin("a", commandOf({ durationMs: 1000, output }));
  for (const ms of [60, 200]) stage.clock.after(ms, () => cut());
  const pieces = Array.fromAsync(operation.output(), ({ data }) => data.toString());
  expect(await after(5000, operation.result)).toEqual({ exitCode: 0 });
  expect((await pieces).join("")).toBe(output.map(({ data }) => data).join(""));
  expect([tries, line.running, await line.list()]).toEqual([3, [], []]);
});

test("input arrives once over a line that breaks, and who attaches goes on behind it", async () => {
  const first = line.begin("w", { writeFile: { path: "f" } });
  await first.input.write(Buffer.from("one "));
  cut();
  await after(1000, first.input.write(Buffer.alloc(600_000, "x")));
  const { input, result } = line.begin("w", undefined);
  await after(
    0,
    input.write(Buffer.from(" two")).then(() => input.end()),
  );
  expect(await after(0, result)).toEqual({ sizeBytes: 600_008 });
  expect(Buffer.from(await stage.files.readFile("/w/f", 1e6)).toString()).toMatch(/^one x+ two$/);
});

test.each([
  [new TransportError("no route"), "nothing yet", "no route"],
  [status(429), "nothing yet", "status 429"],
  [status(500), "nothing yet", "status 500"],
  [status(409), "nothing yet", "nothing yet"],
  [status(403), "status 403", "status 403"],
  [new Error("odd"), "odd", "odd"],
])("%s is, within two minutes: %s; then: %s", async (error, ...outcomes) => {
  const { result } = line.begin("a", endless);
  await stage.clock.elapse(600_000);
  refusal = error;
  cut();
  expect([await after(119_000, result), await after(5000, result)]).toEqual(outcomes);
  expect(tries).toBeLessThan(200);
});

test("the end of the session is told to all that wait, and to all that come", async () => {
  [refusal, over] = [status(409), "it has expired"];
  cut();
  const waiting = [line.begin("a", endless).result, line.list()].map((one) =>
    one.catch((error: Error) => error.message),
  );
  for (const one of waiting) expect(await after(1000, one)).toContain(over);
  expect(await after(0, line.begin("b", endless).result)).toContain(over);
  expect(await after(0, line.list())).toContain(over);
});

test("what is cancelled or asked while the line is broken is so when it is back", async () => {
  const { result } = line.begin("a", endless);
  await stage.clock.elapse(0);
  cut();
  line.cancel("a");
  expect(await after(1000, line.list())).toMatchObject([{ id: "a" }]);
  expect(await after(0, result)).toContain("cancelled");
});
