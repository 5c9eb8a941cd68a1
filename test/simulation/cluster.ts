import "#test/setup/add-ons.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { KubeObject } from "#api/meta.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import {
  type AdmissionRule,
  type ApiServer,
  type Change,
  createApiServer,
  createMemoryStorage,
  type Storage,
  type UserInfo,
} from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { localAdmission } from "#local/admission.ts";
import { controllerUser, systemUser } from "#local/identities.ts";
import type { Clock, Logger } from "#system/ports.ts";
import { webhookAddOns } from "#test/support/admission.ts";
import { SimulationClock } from "./clock.ts";
import { type FaultKind, Faults } from "./faults.ts";
import type { GuaranteeCheck } from "./guarantees/checks.ts";
import { Network } from "./network.ts";
import { observedStorage } from "./observed-storage.ts";
import { SimulatedProcess } from "./process.ts";
import { RandomStream } from "./random-stream.ts";
import type { Report, Rule } from "./rules/rule.ts";
import type { SimArchive } from "./sim-archive.ts";
import { describeChange } from "./summary.ts";
import { Trace } from "./trace.ts";

/** The namespace in which everything happens. */
export const namespace = "sim";

/** Shared by all simulations, because the definitions never change. */
const crds = platformCrds();

/** Small enough that watches occasionally fall behind. */
const watchHistory = 500;

/** The maximum error of a machine's clock, in milliseconds. */
export const maxSkewMs = 1500;

const runsResource = resourceOf(runs);

/** If the clock is read this many times at one instant, time is considered stuck. */
const maxClockReads = 200_000;

/** A violated invariant. */
export interface Violation {
  readonly rule: string;
  readonly subject: string;
  readonly details: string;
}

/** A scheduled kill of a process at one of its next calls. */
interface ScheduledCrash {
  left: number;
  readonly when: "before" | "after";
}

/** Each process is a user with its own name. Admission needs to know which user is the controller. */
const identify = (user: UserInfo = systemUser): UserInfo =>
  user.username.startsWith("controllers#") ? controllerUser : user;

/** The clock, random source, API server, network and processes of a simulation. */
export class SimulatedCluster {
  readonly seed: number;
  readonly clock = new SimulationClock();
  readonly trace = new Trace(this.clock);
  readonly faults: Faults;
  readonly storage: Storage;
  readonly api: ApiServer;
  readonly network: Network;
  readonly archive: SimArchive | undefined;
  /** A user whose connection never fails. */
  readonly user: Client;
  readonly violations: Violation[] = [];
  /** How often each check of a guarantee has applied. */
  readonly applied = new Map<string, number>();
  /** The names of the Runs that a user has cancelled. */
  readonly cancelledByUser = new Set<string>();
  /** The names of the objects that a user has deleted. */
  readonly deletedByUser = new Set<string>();
  /** The version of its Workflow that each WorkflowRun uses, by UID. */
  readonly definitions = new Map<string, WorkflowSpec>();
  readonly processes = new Set<SimulatedProcess>();
  readonly #rules: Rule[] = [];
  readonly #startCounts = new Map<string, number>();
  readonly #scheduledCrashes = new Map<SimulatedProcess, ScheduledCrash>();
  #clockReads = { moment: 0, count: 0 };
  readonly #skews = new Map<string, number>();
  readonly #lastVersions = new Map<string, unknown>();
  readonly #runs = new Map<string, Run>();

  constructor(seed: number, without: ReadonlySet<FaultKind>, archive?: SimArchive) {
    this.archive = archive;
    this.seed = seed;
    this.faults = new Faults(seed, without);
    this.storage = observedStorage(createMemoryStorage(watchHistory), (change) => this.#changed(change));
    this.api = createApiServer({
      crds,
      admission: [this.#admission()],
      clock: this.clock,
      random: new RandomStream(seed, "api").generator,
      watchHistory,
      storage: this.storage,
    });
    this.user = createClient(memoryTransport(this.api, this.clock));
    this.network = new Network(this.api, this.clock, this.faults);
  }

  /** The workflow webhook may be unavailable and is then skipped, because its failurePolicy is Ignore. */
  #admission(): AdmissionRule {
    const rule = localAdmission(() => this.user, this.clock, webhookAddOns, identify);
    const random = new RandomStream(this.seed, "webhook");
    return (request) => (request.kind === workflowRuns.kind && random.chance(0.5) ? undefined : rule(request));
  }

  readonly report: Report = (rule, subject, details) => {
    this.violations.push({ rule, subject, details });
    this.trace.add(`VIOLATION ${rule}: ${subject}: ${details}`);
  };

  /** Counts a situation in which a guarantee applies, and reports a violation if the guarantee does not hold. */
  check(rule: GuaranteeCheck, holds: boolean, subject: string, details: string): void {
    this.applied.set(rule, (this.applied.get(rule) ?? 0) + 1);
    if (!holds) this.report(rule, subject, details);
  }

  addRules(...rules: readonly Rule[]): void {
    this.#rules.push(...rules);
  }

  /** Calls a hook of every rule. */
  notifyRules(hook: (rule: Rule) => void): void {
    try {
      for (const rule of this.#rules) hook(rule);
    } catch (error) {
      // The caller would treat the error as one more injected fault, and the rule would check nothing.
      this.report("no rule throws", "the simulation", error instanceof Error ? `${error.stack}` : String(error));
    }
  }

  /** Returns all current objects of a kind. */
  objects<T extends KubeObject>(kind: ResourceType<T>): T[] {
    return [...this.storage.list(resourceOf(kind), namespace)] as unknown as T[];
  }

  object<T extends KubeObject>(kind: ResourceType<T>, name: string): T | undefined {
    return this.storage.get({ resource: resourceOf(kind), namespace, name }) as unknown as T | undefined;
  }

  /** Returns the last version of an object, even after it was deleted. */
  lastVersion<T extends KubeObject>(kind: ResourceType<T>, name: string): T | undefined {
    return this.#lastVersions.get(`${resourceOf(kind)}/${name}`) as T | undefined;
  }

  /** Starts a process on a machine. Processes on one machine share its clock, including any skew. */
  startProcess(kind: string, label = kind, machine = label): SimulatedProcess {
    const number = (this.#startCounts.get(label) ?? 0) + 1;
    this.#startCounts.set(label, number);
    const proc = new SimulatedProcess({
      name: `${label}#${number}`,
      kind,
      clock: this.clockOf(machine),
      watcher: (caller, point, when) => this.atPoint(caller, point, when),
    });
    this.processes.add(proc);
    proc.onEnd(() => {
      this.processes.delete(proc);
      this.#scheduledCrashes.delete(proc);
    });
    this.trace.add(`${proc.name} starts`);
    return proc;
  }

  /** The clock of a machine, which may be wrong by a second or so. */
  clockOf(machine: string): Clock {
    let skewMs = this.#skews.get(machine);
    if (skewMs === undefined) {
      skewMs = this.faults.shouldInject("clockSkew", 1) ? this.faults.random("skew").int(-maxSkewMs, maxSkewMs) : 0;
      this.#skews.set(machine, skewMs);
    }

    const { clock } = this;
    const skew = skewMs;
    return {
      now: () => {
        this.#countClockRead(machine);
        return clock.now() + skew;
      },
      monotonic: () => clock.monotonic(),
      after: (ms, fn) => clock.after(ms, fn),
    };
  }

  /** Detects a loop that keeps reading the clock without letting time pass. */
  #countClockRead(machine: string): void {
    const moment = this.clock.monotonic();
    if (moment !== this.#clockReads.moment) this.#clockReads = { moment, count: 0 };
    if (++this.#clockReads.count < maxClockReads) return;

    this.report("time advances", machine, `the time was asked for ${maxClockReads} times at ${moment}`);
    throw new Error("the clock is stuck");
  }

  /**
   * Arranges to kill a live process of this kind before or after one of its next calls. Returns false if there is none.
   */
  scheduleCrash(kind: string, random: RandomStream): boolean {
    const candidates = [...this.processes].filter((proc) => proc.kind === kind && !this.#scheduledCrashes.has(proc));
    if (candidates.length === 0) return false;

    this.#scheduledCrashes.set(random.pick(candidates), {
      left: random.int(0, 30),
      when: random.pick(["before", "after"]),
    });
    return true;
  }

  /** Returns a process's logger. Unexpected conditions are logged as errors, so there must be no errors. */
  logger(proc: SimulatedProcess): Logger {
    const line = (message: string, fields: Readonly<Record<string, unknown>> = {}) => {
      const { error, ...rest } = fields;
      const text = error instanceof Error ? (error.stack ?? error.message) : error;
      return `${message} ${JSON.stringify(rest)}${text === undefined ? "" : ` ${text}`}`;
    };

    return {
      debug: () => {},
      info: () => {},
      warn: (message, fields) => {
        const { error } = fields ?? {};
        const cause = error instanceof Error ? `: ${error.message}` : "";
        if (proc.alive) this.trace.add(`${proc.name} warns: ${message}${cause}`);
      },
      error: (message, fields) => {
        // The archive must report a child that a user has deleted. Any other loss is a bug.
        const [, count, child = ""] = /archived: (\d+) of its child objects, such as (\S+)$/.exec(message) ?? [];
        if (count === "1" && this.deletedByUser.has(child)) return;
        if (proc.alive) this.report("no process logs an error", proc.name, line(message, fields));
      },
    };
  }

  /** Called before and after each action of a process. The process may be killed here. */
  atPoint(proc: SimulatedProcess, point: string, when: "before" | "after"): void {
    const crash = this.#scheduledCrashes.get(proc);
    if (crash === undefined || !this.faults.active || crash.when !== when || crash.left-- > 0) return;

    this.trace.add(`${proc.name} crashes ${when} ${point}`);
    proc.end();
  }

  /** Returns a Run by UID, even after it was deleted. */
  runOf(uid: string): Run | undefined {
    return this.#runs.get(uid);
  }

  #changed(change: Change): void {
    if (change.resource === runsResource) this.#runs.set(change.object.metadata.uid, change.object as unknown as Run);

    this.#lastVersions.set(`${change.resource}/${change.object.metadata.name}`, change.object);
    this.trace.add(describeChange(change));
    this.notifyRules((rule) => rule.change?.(change));
  }
}

/** Returns the name under which the API server stores a kind. */
export function resourceOf({ group, plural }: Pick<ResourceType<KubeObject>, "group" | "plural">): string {
  return group === "" ? plural : `${plural}.${group}`;
}
