import { type New, objectKey } from "#api/meta.ts";
import { type Lease, leases } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import { limitTransport } from "#kube/limit-transport.ts";
import type { Client, KubeDeps, ResourceClient } from "#kube/resource.ts";
import { isAlreadyExists, isConflict, isNotFound } from "#kube/transport.ts";
import { sleep } from "#system/ports.ts";
import { timestamp } from "#util/time.ts";

export interface LeaseOptions extends KubeDeps {
  readonly namespace: string;
  readonly name: string;
  /** The unique identity of this process. It should include a random part. */
  readonly identity: string;
  /** Whether a holder is certain to have exited, so that its lease can be acquired before it expires. */
  readonly hasExited?: (holder: string) => boolean;
  /**
   * How long other processes wait after the last renewal that they observed. Must be whole seconds. Default: 15,000 ms.
   */
  readonly leaseDurationMs?: number;
  /** How long a leader continues without a successful renewal. Default: 10,000 ms. */
  readonly renewDeadlineMs?: number;
  /** The time between attempts, with a jitter of up to 1.2 times. Default: 2,000 ms. */
  readonly retryPeriodMs?: number;
}

/** The leadership of this process, which lasts while it holds the Lease. */
export interface Leadership {
  /** Aborted when the work has to end, because the lease is lost or the process is shutting down. */
  readonly signal: AbortSignal;
  /**
   * Whether the lease is held now, according to the clock. This is correct even if a timer is late because the process
   * was paused.
   */
  held(): boolean;
  /**
   * The client for leader-only requests. Its calls fail immediately after the lease is lost. During a shutdown, they
   * work until `lead` returns, so that work in progress can finish.
   */
  readonly client: Client;
}

export interface LeaseElection {
  /**
   * Waits for the lease, calls `lead`, and renews the lease until `lead` returns, the lease is lost or `signal` is
   * aborted. It then waits for `lead` and releases the lease. Returns whether `lead` was called. Call it again to
   * rejoin the election.
   */
  run(lead: (leadership: Leadership) => Promise<void>, signal: AbortSignal): Promise<boolean>;
  /** Returns the last holder that this process observed. */
  holder(): string | undefined;
}

/** Delays are up to this many times the retry period. */
const JITTER = 1.2;

/**
 * Implements leader election on a Lease. It uses only the local monotonic clock, never a time that another process
 * wrote. A holder stops `renewDeadline` after it *sent* its last successful renewal. Another process takes over
 * `leaseDuration` after it *saw* the last change. The first duration is shorter than the second, so two processes never
 * hold the lease at once, even if their clocks differ or are changed.
 */
export function createLeaseElection(options: LeaseOptions): LeaseElection {
  const { clock, random, logger, identity, namespace, name } = options;
  const leaseDurationMs = options.leaseDurationMs ?? 15_000;
  const renewDeadlineMs = options.renewDeadlineMs ?? 10_000;
  const retryPeriodMs = options.retryPeriodMs ?? 2_000;
  checkTimes(leaseDurationMs, renewDeadlineMs, retryPeriodMs);
  const title = objectKey(namespace, name);

  // A call that hangs must leave time for another one.
  const transport = limitTransport(options.client.transport, { timeoutMs: renewDeadlineMs / 2 });
  const api: ResourceClient<Lease> = createSummaryClient(transport).of(leases);

  /** The Lease as last seen, and when it was last seen to have changed. */
  let observed: { lease: Lease; at: number } | undefined;

  function note(lease: Lease): void {
    if (observed?.lease.metadata.resourceVersion === lease.metadata.resourceVersion) return;

    // A release or this process's own write also counts as a change, although this is meant for the holder's renewals.
    observed = { lease, at: clock.monotonic() };
  }

  const holderOf = (lease: Lease): string => lease.spec?.holderIdentity ?? "";

  function claim(from: Lease | undefined): New<Lease> {
    const now = timestamp(clock.now());
    const old = from?.spec ?? {};
    const continues = from !== undefined && holderOf(from) === identity;
    return {
      metadata: from?.metadata ?? { namespace, name },
      spec: {
        ...old,
        holderIdentity: identity,
        leaseDurationSeconds: Math.ceil(leaseDurationMs / 1000),
        acquireTime: (continues ? old.acquireTime : undefined) ?? now,
        renewTime: now,
        leaseTransitions: (old.leaseTransitions ?? 0) + (continues || from === undefined ? 0 : 1),
      },
    };
  }

  /**
   * Tries once to acquire or renew the lease. Returns the time at which the successful request was sent, or undefined
   * if the lease is unavailable. A leader does not reacquire a lease that it has lost, because another process may have
   * held it in between.
   */
  async function tryOnce(signal: AbortSignal, holding: boolean): Promise<number | "lost" | undefined> {
    // A renewal builds on its previous write. Any other attempt reads the Lease first.
    if (observed === undefined || holderOf(observed.lease) !== identity) {
      try {
        note(await api.get({ namespace, name }, signal));
      } catch (error) {
        if (!isNotFound(error)) throw error;
        return holding ? "lost" : write(undefined);
      }
    }

    const lease = observed?.lease;
    if (lease === undefined) return undefined;
    if (holderOf(lease) === identity) return write(lease);
    if (holding) return "lost";

    const isFree = holderOf(lease) === "" || options.hasExited?.(holderOf(lease)) || isExpired(lease);
    return isFree ? write(lease) : undefined;
  }

  function isExpired(lease: Lease): boolean {
    // The holder's duration may be longer than this process's, after a change of settings.
    const holderDurationMs = (lease.spec?.leaseDurationSeconds ?? 0) * 1000;
    return clock.monotonic() >= (observed?.at ?? 0) + Math.max(holderDurationMs, leaseDurationMs);
  }

  async function write(from: Lease | undefined): Promise<number | undefined> {
    const sentAt = clock.monotonic();
    try {
      note(from === undefined ? await api.create(claim(from)) : await api.update(claim(from)));
      return sentAt;
    } catch (error) {
      // The stored Lease differs from the expected one, or is unknown because the response was lost, so read it before
      // the next attempt. A Lease that another process holds stays recorded, with the time of its last change.
      if (observed !== undefined && holderOf(observed.lease) === identity) observed = undefined;
      if (isConflict(error) || isAlreadyExists(error) || isNotFound(error)) return undefined;
      throw error;
    }
  }

  async function attempt(signal: AbortSignal, holding: boolean): Promise<number | "lost" | undefined> {
    try {
      return await tryOnce(signal, holding);
    } catch (error) {
      if (!signal.aborted) logger.warn("could not acquire or renew the lease", { lease: title, error });
      return undefined;
    }
  }

  const pause = (signal: AbortSignal): Promise<void> =>
    sleep(clock, retryPeriodMs * (1 + random.next() * (JITTER - 1)), signal);

  async function acquire(signal: AbortSignal): Promise<number | undefined> {
    while (!signal.aborted) {
      const sentAt = await attempt(signal, false);
      if (typeof sentAt === "number") return sentAt;

      await pause(signal);
    }

    return undefined;
  }

  async function release(): Promise<void> {
    try {
      const lease =
        observed !== undefined && holderOf(observed.lease) === identity
          ? observed.lease
          : await api.get({ namespace, name });
      observed = undefined;
      if (holderOf(lease) !== identity) return;

      // The resourceVersion ensures that this does not take the lease from a successor.
      const spec = { ...lease.spec, holderIdentity: "", renewTime: timestamp(clock.now()), leaseDurationSeconds: 1 };
      await api.update({ ...lease, spec });
    } catch (error) {
      logger.info("could not release the lease; it will expire automatically", { lease: title, error });
    }
  }

  return {
    holder: () => (observed === undefined ? undefined : holderOf(observed.lease) || undefined),

    async run(lead, signal) {
      let renewedAt = await acquire(signal);
      if (renewedAt === undefined) return false;
      if (signal.aborted) {
        await release();
        return false;
      }

      logger.info("leading", { lease: title, identity });

      const lost = new AbortController();
      /** Aborted when the work has to end. */
      const endLeadership = new AbortController();
      /** Aborted when renewals are no longer needed. */
      const stopRenewing = new AbortController();
      const lose = (why: string) => {
        lost.abort(new Error(`lease ${title} lost: ${why}`));
        endLeadership.abort(lost.signal.reason);
        stopRenewing.abort();
      };

      const stop = () => endLeadership.abort(new Error("shutting down", { cause: signal.reason }));
      signal.addEventListener("abort", stop, { once: true });

      const until = () => (renewedAt ?? 0) + renewDeadlineMs;
      let cancelDeadline = () => {};
      const armDeadline = () => {
        cancelDeadline();
        const late = () => lose(`no renewal within ${renewDeadlineMs} ms`);
        cancelDeadline = clock.after(Math.max(0, until() - clock.monotonic()), late);
      };

      const renew = async () => {
        for (await pause(stopRenewing.signal); !stopRenewing.signal.aborted; await pause(stopRenewing.signal)) {
          const sentAt = await attempt(stopRenewing.signal, true);
          if (stopRenewing.signal.aborted) return;
          if (sentAt === "lost") lose("another process acquired it, or it was deleted");
          else if (sentAt !== undefined) {
            renewedAt = sentAt;
            armDeadline();
          }
        }
      };

      armDeadline();
      const renewing = renew();
      const held = () => !lost.signal.aborted && clock.monotonic() < until();
      const transport = limitTransport(options.client.transport, { signal: lost.signal, permitted: held });
      try {
        await lead({ signal: endLeadership.signal, held, client: createSummaryClient(transport) });
      } finally {
        const wasLost = lost.signal.aborted;
        if (wasLost) logger.error("leadership lost", { lease: title, identity, error: lost.signal.reason });

        cancelDeadline();
        stopRenewing.abort();
        await renewing;
        lost.abort(new Error(`the work under lease ${title} has ended`));
        signal.removeEventListener("abort", stop);
        if (!wasLost) await release();
      }

      return true;
    },
  };
}

function checkTimes(leaseDurationMs: number, renewDeadlineMs: number, retryPeriodMs: number): void {
  if (leaseDurationMs <= renewDeadlineMs) {
    throw new Error(
      `leaseDuration (${leaseDurationMs} ms) must be longer than renewDeadline (${renewDeadlineMs} ms): ` +
        "otherwise another process may take over while this one is still the leader",
    );
  }

  if (renewDeadlineMs <= JITTER * retryPeriodMs) {
    throw new Error(
      `renewDeadline (${renewDeadlineMs} ms) must be longer than ${JITTER} x retryPeriod (${retryPeriodMs} ms): ` +
        "otherwise a single slow renewal would cause the leader to lose the lease",
    );
  }
}
