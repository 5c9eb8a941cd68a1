/** Runs one stage of a step. A composite action is expanded as it runs: its steps pass through the same code. */
import { errorMessage } from "#util/error-message.ts";
import type { GithubStep, StepOutcome } from "#workflows/step-runner/protocol.ts";
import { evaluateIf, evaluateString, GithubExpressionError } from "../../expression.ts";
import { inputsOf, inputWarnings } from "../action-inputs.ts";
import { recordOf, type StepRecord } from "../job-state.ts";
import { type Composite, repositoryMembers, type StepScope, scopeOf } from "../scope.ts";
import { StepError } from "../step-error.ts";
import { mapValues, memberOf, outsideText, stringOf, type Text } from "../text.ts";
import { evaluateMapping, evaluateText } from "../trace.ts";
import { type Action, loadAction } from "./action-source.ts";
import { type Deadline, Invocation } from "./invocation.ts";
import type { Job } from "./job.ts";
import { runBuiltIn, runJavascript, type Stage } from "./run-action.ts";
import { runScript } from "./run-step.ts";

/** GitHub allows the same depth. The number of steps bounds actions that each use the next one several times. */
export const compositeLimits = { depth: 10, steps: 1000 } as const;

export interface StepEnd {
  readonly outcome: StepOutcome;
  /** The outcome after `continue-on-error`. */
  readonly conclusion: StepOutcome;
  readonly code: number;
}

/** Where a step runs. */
export interface StepContext {
  readonly job: Job;
  readonly composite?: Composite;
  readonly deadline: Deadline;
  /** The number of steps that composite actions can still expand to. */
  readonly budget: { steps: number };
}

/** The exit code of a stage, or that the stage had nothing to do. */
type Exit = number | "skipped";

export function runStep(stage: Stage, step: GithubStep, path: string, context: StepContext): Promise<StepEnd> {
  return new StepRun(step, path, context).run(stage);
}

/**
 * Continues a step whose Run was cancelled. In a composite action, the remaining steps run if their `if` is still true.
 */
export function resumeStep(step: GithubStep, path: string, context: StepContext): Promise<void> {
  return new StepRun(step, path, context).resume();
}

/** Reports why a step failed. An unexpected error is a bug or a problem of the machine, so its stack is logged too. */
export function reportFailure(job: Job, error: unknown): void {
  const isExpected = error instanceof StepError || error instanceof GithubExpressionError;
  if (!isExpected && error instanceof Error) job.log(error.stack ?? "");

  job.reportError(errorMessage(error));
}

class StepRun {
  readonly #step: GithubStep;
  readonly #path: string;
  readonly #job: Job;
  readonly #record: StepRecord;
  #context: StepContext;
  #env: Record<string, Text> = {};
  #github: Record<string, string>;

  constructor(step: GithubStep, path: string, context: StepContext) {
    this.#step = step;
    this.#path = path;
    this.#context = context;
    this.#job = context.job;
    this.#record = recordOf(context.job.state, path, step);
    this.#github = { action: this.#record.action };
  }

  async run(stage: Stage): Promise<StepEnd> {
    const outer = this.#context.deadline.signal;
    const exit = await this.#start(stage).catch((error) => {
      if (!this.#context.deadline.signal.aborted) reportFailure(this.#job, error);
      return 1;
    });
    const isStopped = this.#context.deadline.signal.aborted;
    if (isStopped && !outer.aborted) this.#job.reportError("the step exceeded its timeout-minutes");

    const code = (exit === "skipped" ? 0 : exit) || Number(isStopped);
    const outcome = outer.aborted ? "cancelled" : code !== 0 ? "failure" : exit === "skipped" ? "skipped" : "success";
    const conclusion = code !== 0 && this.#continuesOnError() ? "success" : outcome;
    if (stage === "main")
      Object.assign(this.#record, { outcome, conclusion, isUnfinished: this.#record.isUnfinished && outer.aborted });
    return { outcome, conclusion, code };
  }

  async resume(): Promise<void> {
    const job = this.#job;
    const step = this.#step;
    const record = this.#record;
    const isInner = this.#context.composite !== undefined;
    if (!record.isUnfinished) {
      if (!isInner || record.outcome !== undefined) return;

      const { conclusion } = await this.run("main");
      if (conclusion === "failure") job.warn(`The cleanup step "${this.#title()}" of a cancelled action failed.`);
      return;
    }

    Object.assign(record, { outcome: "cancelled", conclusion: "cancelled", isUnfinished: false });
    this.#evaluateEnv();
    const action = step.uses === undefined ? undefined : await this.#load(step.uses);
    if (action?.kind !== "composite") {
      // The step may not be safe to run twice.
      if (isInner && evaluateIf(step.if, this.#scope()))
        job.warn(`The step "${this.#title()}" was cancelled with its action. On GitHub, it would have finished.`);
      return;
    }

    const composite = { ...this.#composite("main", action), isCancelled: true };
    for (const [index, inner] of action.steps.entries()) {
      if (this.#context.deadline.signal.aborted) return;

      await resumeStep(inner, `${this.#path}/${index}`, { ...this.#context, composite });
    }

    record.outputs = mapValues(action.outputs, (value) => evaluateText(value, scopeOf(job, { composite })));
  }

  #scope(): StepScope {
    return scopeOf(this.#job, { composite: this.#context.composite, env: this.#env, github: this.#github });
  }

  async #start(stage: Stage): Promise<Exit> {
    const step = this.#step;
    const { composite } = this.#context;
    if (stage !== "main" && step.uses === undefined) return "skipped";
    if (stage === "post" && !this.#record.needsPost) return "skipped";
    if (stage === "post") this.#record.needsPost = false;
    if (stage === "pre") return this.#startPre(step.uses ?? "");

    const envError = this.#evaluateEnv();
    if (stage === "main" && !evaluateIf(step.if, this.#scope())) return "skipped";
    if (envError !== undefined) throw envError;

    this.#startTimeout();
    if (stage === "main") this.#record.isUnfinished = true;
    if (composite !== undefined && stage === "main") {
      // If the runner is killed, the next Run must know which steps have started.
      this.#job.save();
      this.#job.log(`Run ${this.#title()}`);
    }

    if (step.uses !== undefined) return this.#runAction(stage, await this.#load(step.uses));

    const defaults = composite === undefined ? this.#job.request.defaults : {};
    return this.#invoke((invocation) => runScript(this.#job, invocation, { ...defaults, ...step }, this.#scope()));
  }

  /** An action that cannot be loaded fails when its step is reached, and not before. */
  async #startPre(uses: string): Promise<Exit> {
    const action = uses.startsWith("./") ? undefined : await this.#load(uses).catch(() => undefined);
    if (action === undefined) return "skipped";

    this.#evaluateEnv();
    return this.#runAction("pre", action);
  }

  /**
   * The condition can read the step's variables. A step that is skipped does not fail because of them, so an error is
   * returned.
   */
  #evaluateEnv(): unknown {
    try {
      this.#env = evaluateMapping(this.#step.env, "env", this.#scope());
      return undefined;
    } catch (error) {
      return error;
    }
  }

  #startTimeout(): void {
    const written = this.#step["timeout-minutes"];
    const text = written === undefined ? "" : evaluateString(written, this.#scope());
    if (text === "") return;

    const minutes = Number(text);
    if (!(minutes > 0)) throw new StepError(`timeout-minutes must be a positive number, but it is "${text}"`);

    const timeout = AbortSignal.timeout(Math.min(Math.ceil(minutes * 60_000), 2 ** 31 - 1));
    const signal = AbortSignal.any([this.#context.deadline.signal, timeout]);
    this.#context = { ...this.#context, deadline: { signal, hasTimeout: true } };
  }

  #continuesOnError(): boolean {
    const written = this.#step["continue-on-error"];
    try {
      return written !== undefined && evaluateString(written, this.#scope()).toLowerCase() === "true";
    } catch (error) {
      reportFailure(this.#job, error);
      return false;
    }
  }

  /** The title is not evaluated, so it never contains a secret. */
  #title(): string {
    const { name, uses, run } = this.#step;
    return (
      String(name ?? uses ?? run)
        .trim()
        .split("\n", 1)[0] ?? ""
    );
  }

  #load(uses: string): Promise<Action> {
    return loadAction(this.#job, uses, this.#context.composite, this.#context.deadline.signal);
  }

  async #runAction(stage: Stage, action: Action): Promise<Exit> {
    const record = this.#record;
    if (action.kind === "composite") return this.#runComposite(stage, action);

    const isBuiltIn = action.kind === "built-in";
    const hasPre = !isBuiltIn && action.scripts.pre !== undefined && !record.hasRunPre;
    if (stage === "pre" && !hasPre) return "skipped";
    if (stage === "main" && hasPre) {
      const isInWorkspace = action.location.root === undefined;
      if (isInWorkspace)
        this.#job.command(
          "warning",
          `As on GitHub, the pre script of ${this.#step.uses} does not run, because it is a local action.`,
        );

      const exit = isInWorkspace ? 0 : await this.#runAction("pre", action);
      if (exit !== 0 && exit !== "skipped") return exit;
    }

    if (stage === "pre") record.hasRunPre = true;
    if (stage !== "main" && !this.#holds(stage, action)) return "skipped";
    if (stage !== "post" && (isBuiltIn ? action.implementation.post : action.scripts.post) !== undefined)
      this.#registerPost();

    const call = { stage, inputs: this.#inputs(stage, action), record, signal: this.#context.deadline.signal };
    return this.#invoke((invocation) =>
      isBuiltIn ? runBuiltIn(this.#job, invocation, action, call) : runJavascript(this.#job, invocation, action, call),
    );
  }

  /** Evaluates `pre-if` or `post-if`. As in act, `inputs` also contains the action's own inputs. */
  #holds(stage: "pre" | "post", action: Exclude<Action, { kind: "composite" }>): boolean {
    const condition =
      action.kind === "built-in" ? (action.implementation.postIf ?? "always()") : action.conditions[stage];
    const scope = this.#scope();
    const actionInputs = /\binputs\b/i.test(String(condition)) ? mapValues(this.#inputs(stage, action), stringOf) : {};
    const inputs = { ...actionInputs, ...(scope.contexts.inputs as object) };
    return evaluateIf(condition, { ...scope, contexts: { ...scope.contexts, inputs } });
  }

  /**
   * The step's own `with` sees the `github.action_ref` of the composite action around it. Everything after it sees the
   * used action's.
   */
  #inputs(stage: Stage, action: Action): Record<string, Text> {
    const providedInputs = evaluateMapping(this.#step.with, "with", this.#scope());
    this.#github = { ...this.#github, ...repositoryMembers(action.location) };
    if (action.kind === "built-in") return { ...this.#defaultToken(providedInputs), ...providedInputs };
    if (stage === "main")
      for (const warning of inputWarnings(action.inputs, providedInputs)) this.#job.command("warning", warning);
    return inputsOf(action.inputs, providedInputs, this.#scope());
  }

  /** As on GitHub, `actions/checkout` uses `github.token` by default. The token is not valid on another server. */
  #defaultToken(providedInputs: Readonly<Record<string, Text>>): Record<string, Text> {
    const token = this.#job.secrets.GITHUB_TOKEN;
    const isCheckout = !this.#job.request.native && /^actions\/checkout@/i.test(this.#step.uses ?? "");
    const isDefault = ["token", "github-server-url"].every((name) => memberOf(providedInputs, name) === undefined);
    return token && isCheckout && isDefault ? { token: outsideText(token) } : {};
  }

  /** Saves the state before the action starts, so that its post script also runs if the runner is killed. */
  #registerPost(): void {
    const { state } = this.#job;
    const parts = this.#path.split("/");
    for (const [index] of parts.entries()) {
      const record = state.steps[`/${parts.slice(0, index + 1).join("/")}`];
      if (record !== undefined) record.needsPost = true;
    }

    this.#job.save();
  }

  async #runComposite(stage: Stage, action: Action & { readonly kind: "composite" }): Promise<Exit> {
    const { budget, deadline } = this.#context;
    budget.steps -= action.steps.length;
    const limit =
      this.#path.split("/").length > compositeLimits.depth
        ? `composite actions are nested more than ${compositeLimits.depth} levels deep at ${this.#step.uses}. Check whether an action uses itself.`
        : budget.steps < 0 &&
          `the composite actions of one step expand to more than ${compositeLimits.steps} steps. Split the step into several steps.`;
    if (limit && stage === "pre") return "skipped";
    if (limit) {
      budget.steps = -1;
      throw new StepError(limit);
    }

    const base = this.#composite(stage, action);
    let exit: Exit = stage === "main" ? 0 : "skipped";
    const hasFailed = () => exit !== 0 && exit !== "skipped";
    const current = (): Composite => (stage === "main" ? { ...base, hasFailed: hasFailed() } : base);
    const steps = [...action.steps.entries()];
    for (const [index, step] of stage === "post" ? steps.reverse() : steps) {
      if (deadline.signal.aborted || (budget.steps < 0 && hasFailed())) break;

      const end = await runStep(stage, step, `${this.#path}/${index}`, { ...this.#context, composite: current() });
      if (!hasFailed() && end.outcome !== "skipped") exit = end.conclusion === "success" ? 0 : end.code;
    }

    if (stage === "main") {
      const scope = scopeOf(this.#job, { composite: current() });
      this.#record.outputs = mapValues(action.outputs, (value) => evaluateText(value, scope));
    }

    return exit;
  }

  #composite(stage: Stage, action: Action & { readonly kind: "composite" }): Composite {
    return {
      path: this.#path,
      location: action.location,
      inputs: this.#compositeInputs(stage, action),
      env: { ...this.#context.composite?.env, ...this.#env },
    };
  }

  /** Before the job's first step, an input such as `fromJSON(steps.a.outputs.b)` cannot be evaluated yet. */
  #compositeInputs(stage: Stage, action: Action): Record<string, Text> {
    try {
      return this.#inputs(stage, action);
    } catch (error) {
      if (stage === "pre") return {};
      throw error;
    }
  }

  async #invoke(work: (invocation: Invocation) => Promise<number>): Promise<number> {
    const invocation = new Invocation(this.#job, this.#record, () => this.#scope(), this.#context.deadline);
    this.#github = { ...this.#github, ...invocation.fileMembers() };
    const code = await work(invocation).finally(() => invocation.finish());
    return code || Number(invocation.hasFailed);
  }
}
