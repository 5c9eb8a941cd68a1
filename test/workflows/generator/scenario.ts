import { Dice } from "#test/simulation/dice.ts";
import { interpret } from "../interpreter/interpret.ts";
import { outputNames } from "../interpreter/skip.ts";
import type { Attempt, Scenario, TimedAction } from "../scenario.ts";
import { addGitSources } from "./git.ts";
import { generateWithCleanup } from "./pipeline.ts";
import type { Program, ProgramOptions } from "./program.ts";
import { generateRetry, generateSkip } from "./retry.ts";
import { addSources } from "./source.ts";
import { addValueFrom } from "./value-from.ts";

/** Generates a program and its users. The interpreter aims the actions at a running attempt, and the Retries at failed jobs. */
export function generateScenario(seed: number, options: ProgramOptions): Scenario {
  const dice = new Dice(seed, "scenario");
  const program = generateWithCleanup(dice, new Dice(seed, "cleanup"), options);
  if (options.valueFrom) addValueFrom(new Dice(seed, "valueFrom"), program);
  if (options.sources) addSources(new Dice(seed, "source"), program);
  if (options.git) addGitSources(new Dice(seed, "git"), program, options.runtimes);
  const reviewDice = new Dice(seed, "review");
  const attempts: Attempt[] = [];
  const predict = (...more: Attempt[]) =>
    interpret({ program, attempts: [...attempts, ...more] }, new Dice(seed, "aim"), 0);
  let start: Attempt = program.run.suspend ? { actions: [{ atMs: 1000, action: "Resume" }] } : {};
  for (;;) {
    const answer = () => dice.weighted({ yes: 4, no: 1, reject: 2 });
    const attempt = { ...start, answers: { gate1: answer(), gate2: answer(), gate3: answer() } };
    const generated = generateActions(dice, predict(attempt).durationMs);
    const actions = [...(start.actions ?? []), ...generated.map((action) => withReview(reviewDice, action))];
    // A Resume is rejected while a gate without a default waits, so it is repeated when all gates have been answered.
    if (actions.some(({ action }) => action === "Suspend")) actions.push({ atMs: 40_700, action: "Resume" });
    attempts.push({ ...attempt, actions: actions.sort((a, b) => a.atMs - b.atMs) });
    const { phase, jobs = {} } = predict().outcomes.findLast((outcome) => outcome.jobs) ?? {};
    if (attempts.length === 3 || !dice.chance((phase === "Failed" ? 0.7 : 0.4) / attempts.length))
      return { program, attempts: options.replacesPods ? withPodReplacements(seed, attempts) : attempts };
    const all = Object.keys(jobs).sort();
    const failed = all.filter((id) => jobs[id]?.phase === "Failed");
    start =
      failed.length > 0 && dice.chance(0.25)
        ? skipOf(dice, program, dice.pick(failed))
        : { retry: generateRetry(dice, { all, failed, hasInputs: program.run.workflowRef !== undefined }) };
  }
}

function skipOf(dice: Dice, { run, workflows }: Program, id: string): Attempt {
  const job = (run.jobs ?? workflows[run.workflowRef?.name ?? ""]?.jobs)?.[id.replace(/\..*/, "")] ?? {};
  return { skip: generateSkip(dice, id, outputNames(job, workflows[job.uses ?? ""])) };
}

/** The workspace of a finished job is not saved, so Pods stay if a later Retry continues from a failed step. */
function withPodReplacements(seed: number, attempts: readonly Attempt[]): Attempt[] {
  const dice = new Dice(seed, "pods");
  const first = attempts.findLastIndex(({ retry }) => retry?.fromFailedStep);
  return attempts.map((attempt, index) =>
    index >= first && dice.chance(0.3) ? { ...attempt, replacePodsAtMs: dice.int(100, 5000) } : attempt,
  );
}

const withReview = (dice: Dice, timed: TimedAction): TimedAction =>
  timed.action === "Resume" && dice.chance(0.3) ? { ...timed, hasReviewedNothing: true } : timed;

function generateActions(dice: Dice, durationMs: number): TimedAction[] {
  if (dice.chance(0.65)) return [];
  const sequence = dice.pick<TimedAction["action"][]>([
    ["Stop"],
    ["Stop"],
    ["Terminate"],
    ["Resume"],
    ["Stop", "Terminate"],
    ["Suspend", "Stop"],
    ["Stop", "Suspend"],
    ["Suspend", "Resume"],
    ["Suspend", "Resume"],
  ]);
  // Steps end shortly after whole seconds, so usually nothing else happens at these times.
  const firstMs = 1000 * Math.floor(dice.int(0, Math.min(durationMs, 20_000)) / 1000) + 700;
  const gapMs = 1000 * dice.int(2, 5);
  return sequence.map((action, index) => ({ action, atMs: firstMs + index * gapMs }));
}
