import { expect, test } from "vitest";
import type { RunStatus } from "#api/kinds/run.ts";
import type { Retry } from "#api/runs/spec.ts";
import {
  type AttemptEffect,
  type AttemptEvent,
  type AttemptSnapshot,
  attemptMachine,
  newAttempt,
} from "#machines/attempt/machine.ts";
import { outcomeEvent } from "#machines/attempt/outcome.ts";
import { resumption } from "#machines/attempt/resumption.ts";
import { step } from "#machines/lib/settle.ts";
import { restoreRun, runMachine, runStatus } from "#machines/run/machine.ts";
import { timestamp } from "#util/time.ts";
import { at } from "./samples/samples.ts";

/** What happens to the attempt apart from crashes. */
interface Plan {
  readonly exitCode: number;
  readonly artifacts: number;
  /** Whether termination is requested once the program is running. */
  readonly cancelled: boolean;
}

type Crash = "agent" | "both";

const once: Retry = { maxAttempts: 1, backoffMs: 1000, reasons: [] };

/**
 * A minimal environment for an attempt. It has a Run, an executor that keeps results until it is asked to forget them,
 * and an agent that can lose its memory before any effect or between an effect and its response.
 */
class SimulatedAgent {
  run: RunStatus = runStatus(
    step(runMachine, restoreRun(undefined), { type: "ASSIGN", pod: "p", podUID: "u", now: at(0) }).snapshot,
  );
  /** The programs that were started, by attempt number. This side effect must not happen twice. */
  readonly started: number[] = [];
  killedBeforeReport = true;
  #now = 1;
  #bootTime = at(-1);
  #execution: { attempt: number; running: boolean; exitCode?: number } | undefined;
  #attempt: AttemptSnapshot = newAttempt();
  #effects: AttemptEffect[] = [];
  readonly #plan: Plan;

  constructor(plan: Plan) {
    this.#plan = plan;
  }

  get isFinished(): boolean {
    return this.#attempt.value === "Done";
  }

  /** Performs one effect or external event. `crash` happens between the effect and its response. */
  tick(crash: Crash | undefined): void {
    const effect = this.#effects.shift();
    const nextEvent = effect === undefined ? this.#outside() : this.#execute(effect);
    if (crash !== undefined) this.#crash(crash);
    else if (nextEvent !== undefined) this.#send(nextEvent);
  }

  #send(event: AttemptEvent): void {
    const { snapshot, effects } = step(attemptMachine, this.#attempt, event);
    this.#attempt = snapshot;
    this.#effects.push(...effects);
  }

  #crash(crash: Crash): void {
    if (crash === "both") {
      this.#execution = undefined;
      this.#bootTime = at(this.#now++);
    }

    this.#attempt = newAttempt();
    this.#effects = [];
    const listed = this.#execution?.attempt === this.run.attempt && this.#execution !== undefined;
    const event = resumption(this.run, listed, this.#bootTime);
    if (event !== undefined) this.#send(event);
    // A finished Run is never examined again.
    else if (this.run.phase !== "Scheduled") this.#send({ type: "FENCED" });
  }

  /** Returns the event that the agent observes when it has no work in progress. */
  #outside(): AttemptEvent | undefined {
    switch (this.#attempt.value) {
      case "Assigned":
        return { type: "ADMIT" };
      case "Executing": {
        if (this.#plan.cancelled) return { type: "CANCEL", message: "asked for" };
        if (this.#execution === undefined) return { type: "FAILED", reason: "AttemptLost", message: "unknown" };

        this.#execution = { ...this.#execution, running: false, exitCode: this.#plan.exitCode };
        return { type: "EXIT", exitCode: this.#plan.exitCode };
      }
      default:
        return undefined;
    }
  }

  #execute(effect: AttemptEffect): AttemptEvent | undefined {
    const now = at(this.#now++);
    switch (effect.type) {
      case "claim":
        if (this.run.phase !== "Scheduled") return { type: "FENCED" };

        this.run = runStatus(step(runMachine, restoreRun(this.run), { type: "CLAIM", now }).snapshot);
        return { type: "CLAIMED" };
      case "prepare":
        return { type: "PREPARED" };
      case "stage":
        return { type: "STAGED" };
      case "start": {
        const attempt = this.run.attempt ?? 0;
        if (this.#execution?.attempt !== attempt) {
          this.started.push(attempt);
          this.#execution = { attempt, running: true };
        }

        return { type: "STARTED" };
      }
      case "collect":
        return { type: "COLLECTED", outputs: {}, artifacts: this.#plan.artifacts };
      case "upload":
        return { type: "UPLOADED", artifactRefs: [] };
      case "kill":
        if (this.#execution !== undefined) this.#execution = { ...this.#execution, running: false, exitCode: 137 };
        return { type: "GONE" };
      case "report": {
        this.killedBeforeReport &&= this.#execution?.running !== true;
        if (this.run.phase !== "Running") return { type: "FENCED" };

        const event = outcomeEvent(effect.outcome, once, now);
        this.run = runStatus(step(runMachine, restoreRun(this.run), event).snapshot);
        return { type: "REPORTED" };
      }
      case "forget":
        this.#execution = undefined;
        return undefined;
      default:
        return undefined;
    }
  }

  /** Formats the state for test failure messages. */
  toString(): string {
    return `${this.#attempt.value} at ${timestamp(at(this.#now))}: ${JSON.stringify(this.run)}`;
  }
}

const plans: Record<string, Plan> = {
  "a good exit": { exitCode: 0, artifacts: 0, cancelled: false },
  "a good exit with artifacts": { exitCode: 0, artifacts: 2, cancelled: false },
  "a bad exit": { exitCode: 3, artifacts: 0, cancelled: false },
  "a cancelled program": { exitCode: 0, artifacts: 0, cancelled: true },
};

/** More ticks than any attempt needs, crashes included. */
const maxTicks = 60;

/** Runs the plan, with a crash before the response at each of the given ticks. */
function live(plan: Plan, crashes: ReadonlyMap<number, Crash>): { agent: SimulatedAgent; ticks: number } {
  const agent = new SimulatedAgent(plan);
  for (let tick = 0; tick < maxTicks; tick++) {
    if (agent.isFinished) return { agent, ticks: tick };

    agent.tick(crashes.get(tick));
  }

  throw new Error(`not over after ${maxTicks} ticks: ${agent}`);
}

function check({ agent }: { agent: SimulatedAgent }): void {
  expect(new Set(agent.started).size, `started twice: ${agent}`).toBe(agent.started.length);
  expect(agent.killedBeforeReport, `reported while running: ${agent}`).toBe(true);
  expect(["Succeeded", "Failed", "Cancelled"]).toContain(agent.run.phase);
}

test.each(Object.entries(plans))("%s ends as it should without a crash", (_, plan) => {
  const { agent } = live(plan, new Map());
  check({ agent });
  expect(agent.run.phase).toBe(plan.cancelled ? "Cancelled" : plan.exitCode === 0 ? "Succeeded" : "Failed");
});

test.each(Object.entries(plans))("%s ends once, wherever agent and executor crash, once or twice", (_, plan) => {
  const { ticks } = live(plan, new Map());
  const kinds: readonly Crash[] = ["agent", "both"];
  let histories = 0;
  for (let first = 0; first < ticks; first++) {
    for (const kind of kinds) {
      check(live(plan, new Map([[first, kind]])));
      for (let second = first + 1; second < ticks + 10; second++) {
        for (const two of kinds) {
          check(
            live(
              plan,
              new Map<number, Crash>([
                [first, kind],
                [second, two],
              ]),
            ),
          );
          histories++;
        }
      }
    }
  }

  expect(histories).toBeGreaterThan(200);
});
