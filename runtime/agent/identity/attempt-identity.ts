import type { IdentityRequest } from "#api/kinds/program-identity.ts";
import { identityErrors } from "#api/runtimes/program-identity.ts";
import { isTransient } from "#kube/transport.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { MissingReferenceError } from "#runtime/references/port.ts";
import { sleep } from "#system/ports.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import type { AgentDeps } from "../deps.ts";
import { retryTransient } from "../retry.ts";
import { type TokenIssuer, tokenLifetimeSeconds } from "./token-issuer.ts";

const renewAfterMs = (tokenLifetimeSeconds * 1000) / 2;
const retryAfterMs = 10_000;
const maxMaskedTokens = 32;
const maxMasksBytes = 128 * 1024;

/**
 * Keeps a valid token in the directory of an attempt. Neither a saved workspace nor a snapshot includes that directory.
 */
export class AttemptIdentity {
  readonly #deps: AgentDeps;
  readonly #attempt: Attempt;
  readonly #request: IdentityRequest;
  readonly #stopped = new AbortController();
  readonly #signal: AbortSignal;
  #tokens: readonly string[] = [];

  constructor({ deps, shutdownSignal }: AttemptEffectDeps, attempt: Attempt, request: IdentityRequest) {
    this.#deps = deps;
    this.#attempt = attempt;
    this.#request = request;
    this.#signal = AbortSignal.any([shutdownSignal, this.#stopped.signal]);
  }

  /** Writes the first token, and starts renewing it. Returns an event if the Run cannot have a token. */
  async start(signal: AbortSignal): Promise<AttemptEvent | undefined> {
    const { issuer, self, files, clock, random } = this.#deps;
    const failed = (message: string): AttemptEvent => ({ type: "FAILED", reason: "SecretNotAvailable", message });
    const [problem] = identityErrors(this.#request, self.runtime, issuer?.offered);
    if (issuer === undefined || problem !== undefined)
      return failed(`${problem?.message} on this Pod. ${problem?.advice}`);

    await files.makeDirectory(this.#attempt.layout.identity, 0o700);
    try {
      const until = AbortSignal.any([signal, this.#signal]);
      await retryTransient(() => this.#renew(issuer, until), { clock, random, signal: until, isTransient });
    } catch (error) {
      if (error instanceof MissingReferenceError) return failed(error.message);
      throw error;
    }

    void this.#keepRenewing(issuer, renewAfterMs);
    return undefined;
  }

  /** Continues after an agent restart. Resolves when the tokens that the program already has are masked. */
  async resume(): Promise<void> {
    const { files, issuer } = this.#deps;
    // A program that corrupts the file could just as well print its token in another form.
    const stored = await files
      .readFile(`${this.#attempt.layout.identity}/.masks`, maxMasksBytes)
      .catch(() => undefined);
    this.#mask(new TextDecoder().decode(stored).split("\n", maxMaskedTokens).filter(Boolean));
    if (issuer !== undefined) void this.#keepRenewing(issuer, 0);
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #keepRenewing(issuer: TokenIssuer, firstDelayMs: number): Promise<void> {
    const { clock, logger } = this.#deps;
    const signal = this.#signal;
    await sleep(clock, firstDelayMs, signal);
    while (!signal.aborted) {
      try {
        await this.#renew(issuer, signal);
        await sleep(clock, renewAfterMs, signal);
      } catch (error) {
        if (!signal.aborted) logger.warn("could not renew the token of a Run", { ...this.#attempt.logFields, error });

        await sleep(clock, retryAfterMs, signal);
      }
    }
  }

  async #renew(issuer: TokenIssuer, signal: AbortSignal): Promise<void> {
    const directory = this.#attempt.layout.identity;
    const requestedAt = this.#deps.clock.now();
    const token = await issuer.issue(this.#request, signal);
    this.#mask([token]);
    const isForKubernetes = this.#request.audience === undefined;
    const clientFiles = isForKubernetes ? await issuer.clientFiles(directory, token, requestedAt) : {};
    // The masks come first, so that a program never has a token that a restarted agent would not mask.
    for (const [name, text] of Object.entries({ ".masks": this.#tokens.join("\n"), ...clientFiles, token })) {
      signal.throwIfAborted();
      await this.#deps.files.writeFile(`${directory}/${name}`, Buffer.from(text), 0o600);
    }
  }

  #mask(tokens: readonly string[]): void {
    const recent = this.#deps.issuer?.recent;
    const workspace = this.#attempt.run.spec.workspace?.name;
    if (workspace !== undefined && this.#tokens.length === 0) this.#tokens = recent?.get(workspace) ?? [];

    this.#tokens = [...this.#tokens, ...tokens].slice(-maxMaskedTokens);
    if (workspace !== undefined) recent?.set(workspace, this.#tokens);

    this.#attempt.log.maskTokens(this.#tokens);
  }
}
