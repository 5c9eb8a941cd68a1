import type { Run } from "#api/kinds/run.ts";
import type { RunLayout } from "#files/layout.ts";
import { sharesIn } from "#runtime/agent/sharing/background.ts";
import { type RegisteredMasks, registeredMasks } from "#runtime/agent/sharing/masks.ts";
import type { ExecutionId } from "#runtime/executor-client.ts";
import { withEncodings } from "#runtime/logs/encodings.ts";
import { secretPatterns } from "#runtime/logs/masker.ts";
import { RunLog, type RunLogOptions } from "#runtime/logs/run-log.ts";
import { type TextMask, textMask } from "#runtime/logs/text-mask.ts";
import { secretsNow } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import type { AgentDeps } from "../deps.ts";

/** The log of one attempt, and the values that must be masked in it and in all other text. */
export class AttemptLog {
  readonly #deps: AgentDeps;
  #secrets: readonly string[] | undefined;
  #tokens: readonly string[] = [];
  #log: RunLog | undefined;
  /** All Secrets that the Runtime lists, because `ps` shows the arguments of the other Runs on the Pod. */
  #listed: readonly Uint8Array[] = [];
  #registered: RegisteredMasks | undefined;
  /** The masked values in all of their encodings, apart from the tokens. */
  #patterns: readonly Buffer[] = [];
  /** Built on first use, because most attempts never report an error. */
  #mask: TextMask | undefined;

  /** Masks a message before it leaves the agent. It hides every value that the log hides at that time. */
  readonly mask: TextMask = (text) => {
    this.#mask ??= textMask([...this.#tokens, ...this.#patterns.map(String)]);
    return this.#mask(text);
  };

  constructor(deps: AgentDeps) {
    this.#deps = deps;
  }

  /** The Secret values that the program received. */
  get secrets(): readonly string[] {
    return this.#secrets ?? [];
  }

  /** The values that the log masks. Outputs and artifact names must not contain them. */
  get allSecrets(): readonly string[] {
    const listed = this.#listed.map((value) => Buffer.from(value).toString());
    return [...this.secrets, ...this.#tokens, ...listed, ...(this.#registered?.lines ?? [])];
  }

  get finalRecordCount(): number | undefined {
    return this.#log?.finalRecordCount;
  }

  /** Masks the Secret values that the program has received, and the current values of the Runtime's Secrets. */
  async maskSecrets(secrets: readonly string[]): Promise<void> {
    this.#secrets = secrets;
    this.#maskAlso(secrets);
    this.#listed = await this.#deps.references.secretValues();
    this.#maskAlso(this.#listed);
  }

  /** Replaces the masked tokens. Unlike Secret values, they change while the program runs. */
  maskTokens(tokens: readonly string[]): void {
    this.#tokens = tokens;
    this.#mask = undefined;
    this.#log?.maskTokens(secretPatterns(withEncodings(tokens)));
  }

  #maskAlso(values: readonly (string | Uint8Array)[]): readonly Buffer[] {
    if (values.length === 0) return this.#patterns;

    this.#patterns = secretPatterns([...this.#patterns, ...withEncodings(values)]);
    this.#mask = undefined;
    return this.#patterns;
  }

  /** Masks the values that earlier Runs in the workspace have registered, and lets this Run register more. */
  async #followMaskCommands(run: Run): Promise<Partial<RunLogOptions>> {
    const workspace = sharesIn(run);
    if (workspace === undefined || this.#log !== undefined) return {};

    const hasToken = (value: string) => this.#tokens.some((token) => value.includes(token));
    const registered = await registeredMasks(this.#deps, workspace, hasToken);
    this.#registered = registered;
    this.#maskAlso([...registered.lines]);
    return {
      onMasks: async (values) => {
        const added = await registered.add(values);
        return added && this.#maskAlso(added);
      },
    };
  }

  open(id: ExecutionId, masks: Partial<RunLogOptions> = {}): RunLog {
    const { sink, clock, logLimits: limits } = this.#deps;
    this.#log ??= new RunLog({ ...id, sink, clock, limits, secrets: this.#patterns, ...masks });
    if (this.#tokens.length > 0) this.maskTokens(this.#tokens);
    return this.#log;
  }

  /**
   * Opens the log of a running program. If another agent started the program, the current values are used for masking.
   */
  async openFor(run: Run, id: ExecutionId): Promise<RunLog> {
    const { references, self } = this.#deps;
    const reloadedSecrets = this.#secrets
      ? undefined
      : await secretsNow(run.spec, new Lookup(references, self.runtime));
    if (reloadedSecrets !== undefined) await this.maskSecrets(reloadedSecrets.secrets);

    const log = this.open(id, await this.#followMaskCommands(run));
    if (reloadedSecrets !== undefined)
      await log.system("the agent restarted; earlier records are in the log of its previous container");
    if (reloadedSecrets?.isComplete === false) {
      await log.system(
        "a Secret that this Run uses is no longer available; if the program prints its value, the value will not be masked",
      );
    }

    return log;
  }

  /** Ends a program's log. For a Run with `shared`, it first adds the summary. */
  async end(run: Run, { summary }: RunLayout): Promise<void> {
    const { files, keeper } = this.#deps;
    // The logs of Runs that share a workspace are read together, so an empty log must not look like a lost log.
    if (run.spec.workspace !== undefined) keeper?.keepEvenIfEmpty(run.metadata.uid);

    await this.#log?.end(
      sharesIn(run) ? await files.readFile(summary, maxSummaryBytes).catch(() => undefined) : undefined,
    );
  }
}

/** A longer summary is truncated. */
const maxSummaryBytes = 64 * 1024;
