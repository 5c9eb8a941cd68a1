import { expect, test } from "vitest";
import { openAhead } from "./open-ahead.ts";

const steps = [0, 1, 2, 3, 4, 5, 6];

test("logs are yielded in order, and up to three later logs are already requested", async () => {
  let requested = 0;
  const seen: number[][] = [];
  const open = async (step: number) => {
    requested++;
    return step * 10;
  };

  for (const [step, log] of openAhead(steps, open, undefined)) seen.push([step, await log, requested - step - 1]);
  expect(seen).toEqual([0, 3, 3, 3, 2, 1, 0].map((ahead, step) => [step, step * 10, ahead]));
});

test("a reader that stops aborts the early requests, and does not get their errors", () => {
  const signals: AbortSignal[] = [];
  const open = (_: number, signal: AbortSignal) => {
    signals.push(signal);
    return Promise.reject(new Error("unavailable"));
  };

  for (const [step] of openAhead(steps, open, undefined)) if (step === 1) break;
  expect(signals.map(({ aborted }) => aborted)).toEqual(Array(5).fill(true));
});
