/** Decides which programs share a Landlock domain, and for how long. */
import { type ExecuteRequest, type ExecutionId, executionKey } from "#runtime/executor-client.ts";
import type { Domain, Landlock } from "./landlock.ts";
import { type OpenPath, openMountsInTmp, type SharedPaths, withDirectories } from "./paths.ts";

interface AttemptDomain {
  readonly attempt: string;
  readonly owner: string | undefined;
  readonly domain: Domain;
}

export class Domains {
  readonly #landlock: Landlock;
  readonly #shared: SharedPaths;
  /** Opened on first use. They stay open, because a container's mounts do not change. */
  #mountsInTmp: readonly OpenPath[] | undefined;
  readonly #attempts = new Map<string, AttemptDomain>();
  /** These domains restrict only signals, so that a step can stop a server that an earlier step of its job started. */
  readonly #owners = new Map<string, Domain>();

  constructor(landlock: Landlock, shared: SharedPaths) {
    this.#landlock = landlock;
    this.#shared = shared;
  }

  /**
   * The operations of an attempt share a domain, so that a command of a session can find and stop an earlier command.
   */
  of({
    runUid,
    attempt: number,
    backgroundOwner: owner,
    allowedPaths = [],
    readOnlyPaths = [],
    deniesTmp = false,
  }: ExecuteRequest): Domain {
    const attempt = executionKey({ runUid, attempt: number });
    const key = [attempt, deniesTmp, ...allowedPaths, "", ...readOnlyPaths].join("\0");
    const known = this.#attempts.get(key);
    if (known !== undefined) return known.domain;

    const parent = owner === undefined ? undefined : this.#ownerDomain(owner);
    const shared = deniesTmp ? this.#sharedWithoutTmp() : this.#shared.current();
    const domain = withDirectories(allowedPaths, (ownPaths) =>
      withDirectories(readOnlyPaths, (opened) => {
        const readOnly = opened.map((path): OpenPath => ({ ...path, access: "ReadOnly" }));
        return this.#landlock.createDomain([...shared, ...ownPaths, ...readOnly], parent);
      }),
    );
    this.#attempts.set(key, { attempt, owner, domain });
    return domain;
  }

  #sharedWithoutTmp(): readonly OpenPath[] {
    this.#mountsInTmp ??= openMountsInTmp();
    const restrict = (entry: OpenPath): OpenPath => (entry.path === "/tmp" ? { ...entry, access: "NoFiles" } : entry);
    return [...this.#shared.current().map(restrict), ...this.#mountsInTmp];
  }

  #ownerDomain(owner: string): Domain {
    const domain = this.#owners.get(owner) ?? withDirectories(["/"], this.#landlock.createDomain);
    this.#owners.set(owner, domain);
    return domain;
  }

  /** Releases the domains of an attempt. Its remaining processes stay confined. */
  forget(id: ExecutionId): void {
    const forgotten = executionKey(id);
    for (const [key, { attempt, domain }] of this.#attempts) {
      if (attempt === forgotten && this.#attempts.delete(key)) domain.thread.end();
    }
  }

  /** Releases the domains of all other owners that have no attempt. */
  keepOwners(owners: readonly string[]): void {
    const used = new Set([...owners, ...this.#attempts.values().map(({ owner }) => owner)]);
    for (const [owner, domain] of this.#owners) {
      if (!used.has(owner) && this.#owners.delete(owner)) domain.thread.end();
    }
  }

  close(): void {
    for (const { domain } of this.#attempts.values()) domain.thread.end();
    this.#attempts.clear();
    this.keepOwners([]);
    this.#shared.close();
  }
}
