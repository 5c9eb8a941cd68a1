import type { Run } from "#api/kinds/run.ts";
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
import { createClient } from "#kube/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { localAdmission } from "#local/admission.ts";
import { controllerUser, systemUser } from "#local/identities.ts";
import type { Clock, Logger } from "#system/ports.ts";
import { SimulationClock } from "./clock.ts";
import { Dice } from "./dice.ts";
import { type FaultKind, Faults } from "./faults.ts";
import type { GuaranteeCheck } from "./guarantees/checks.ts";
import { Life } from "./life.ts";
import { Network } from "./network.ts";
import { observedStorage } from "./observed-storage.ts";
import type { Report, Rule } from "./rules/rule.ts";
import type { SimArchive } from "./sim-archive.ts";
import { describeChange } from "./summary.ts";
import { Trace } from "./trace.ts";

/** The namespace in which everything happens. */
export const namespace = "sim";

/** Shared by all worlds, because the definitions never change. */
const crds = platformCrds();

/** Small enough that watches occasionally fall behind. */
const watchHistory = 500;

/** The maximum error of a machine's clock, in milliseconds. */
export const maxSkewMs = 1500;

const runsResource = resourceOf(runs);

/** If the clock is read this many times at one instant, time is considered stuck. */
const maxQuestions = 200_000;

/** A violated invariant. */
export interface Violation {
  readonly rule: string;
  readonly subject: string;
  readonly details: string;
}

/** A scheduled kill of a process at one of its next calls. */
interface Arm {
  left: number;
  readonly when: "before" | "after";
}

/** Each process is a user with its own name. Admission needs to know which user is the controller. */
const identify = (user: UserInfo = systemUser): UserInfo =>
  user.username.startsWith("controllers#") ? controllerUser : user;

/** The clock, random source, API server, network and processes of a simulation. */
export class World {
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
  readonly lives = new Set<Life>();
  readonly #rules: Rule[] = [];
  readonly #births = new Map<string, number>();
  readonly #arms = new Map<Life, Arm>();
  #questions = { moment: 0, count: 0 };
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
      random: new Dice(seed, "api").random,
      watchHistory,
      storage: this.storage,
    });
    this.user = createClient(memoryTransport(this.api, this.clock));
    this.network = new Network(this.api, this.clock, this.faults);
  }

  /** The workflow webhook may be unavailable and is then skipped, because its failurePolicy is Ignore. */
  #admission(): AdmissionRule {
    const rule = localAdmission(() => this.user, this.clock, identify);
    const dice = new Dice(this.seed, "webhook");
    return (request) => (request.kind === workflowRuns.kind && dice.chance(0.5) ? undefined : rule(request));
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
  birth(kind: string, label = kind, machine = label): Life {
    const number = (this.#births.get(label) ?? 0) + 1;
    this.#births.set(label, number);
    const life = new Life({
      name: `${label}#${number}`,
      kind,
      clock: this.clockOf(machine),
      watcher: (one, point, when) => this.atPoint(one, point, when),
    });
    this.lives.add(life);
    life.onEnd(() => {
      this.lives.delete(life);
      this.#arms.delete(life);
    });
    this.trace.add(`${life.name} starts`);
    return life;
  }

  /** The clock of a machine, which may be wrong by a second or so. */
  clockOf(machine: string): Clock {
    let skewMs = this.#skews.get(machine);
    if (skewMs === undefined) {
      skewMs = this.faults.strikes("clockSkew", 1) ? this.faults.dice("skew").int(-maxSkewMs, maxSkewMs) : 0;
      this.#skews.set(machine, skewMs);
    }
    const { clock } = this;
    const skew = skewMs;
    return {
      now: () => {
        this.#noteQuestion(machine);
        return clock.now() + skew;
      },
      monotonic: () => clock.monotonic(),
      after: (ms, fn) => clock.after(ms, fn),
    };
  }

  /** Detects a loop that keeps reading the clock without letting time pass. */
  #noteQuestion(machine: string): void {
    const moment = this.clock.monotonic();
    if (moment !== this.#questions.moment) this.#questions = { moment, count: 0 };
    if (++this.#questions.count < maxQuestions) return;
    this.report("time goes on", machine, `the time was asked for ${maxQuestions} times at ${moment}`);
    throw new Error("time stands still");
  }

  /** Arranges to kill a live process of this kind before or after one of its next calls. Returns false if there is none. */
  arm(kind: string, dice: Dice): boolean {
    const candidates = [...this.lives].filter((life) => life.kind === kind && !this.#arms.has(life));
    if (candidates.length === 0) return false;
    this.#arms.set(dice.pick(candidates), { left: dice.int(0, 30), when: dice.pick(["before", "after"]) });
    return true;
  }

  /** Returns a process's logger. Unexpected conditions are logged as errors, so there must be no errors. */
  logger(life: Life): Logger {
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
        const why = error instanceof Error ? `: ${error.message}` : "";
        if (life.alive) this.trace.add(`${life.name} warns: ${message}${why}`);
      },
      error: (message, fields) => {
        // The archive must report a child that a user has deleted. Any other loss is a bug.
        const [, count, child = ""] = /archived: (\d+) of its child objects, such as (\S+)$/.exec(message) ?? [];
        if (count === "1" && this.deletedByUser.has(child)) return;
        if (life.alive) this.report("no process logs an error", life.name, line(message, fields));
      },
    };
  }

  /** Called before and after each action of a process. The process may be killed here. */
  atPoint(life: Life, point: string, when: "before" | "after"): void {
    const arm = this.#arms.get(life);
    if (arm === undefined || !this.faults.active || arm.when !== when || arm.left-- > 0) return;
    this.trace.add(`${life.name} crashes ${when} ${point}`);
    life.end();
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
