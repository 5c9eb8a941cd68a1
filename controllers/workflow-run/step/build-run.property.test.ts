/** Checks the Runs, the titles and the messages of steps, on random jobs. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { compiled, invalid, jobContextOf, now, type Objects, planWith } from "#test/model/situations/job-objects.ts";
import { named } from "#test/support/caches.ts";
import { artifactOf } from "#test/support/fixture-property.ts";
import { forAll, keyOfTable, oneOf, rarely, usually } from "#test/support/for-all.ts";
import { runtime } from "#test/support/large-workflows.ts";
import { timestamp } from "#util/time.ts";
import { buildRun } from "./build-run.ts";
import { findStep } from "./context.ts";
import { withStepTitles } from "./titles.ts";
import { failingTransfer, messageOf } from "./waiting.ts";

type Steps = NonNullable<JobSpec["steps"]>;

const own = { name: "own", run: "true" };
const jobOf = (steps: Steps, more: Partial<JobSpec> = {}): JobSpec => ({ "runs-on": "bash", steps, ...more });
const running = (...steps: StepStatus[]): JobStatus => ({ phase: "Running", startTime: timestamp(now), steps });
const ownStatus = { name: "own", phase: "Running" } as const;
const inAction = (...steps: StepStatus[]): StepStatus => ({ name: "action", phase: "Running", steps });

/** Builds the Run of the step `own`, which is in the job or in the Action that the step `action` uses. */
function build(status: JobStatus, objects: Objects) {
  const parent = status.steps?.find(({ name }) => name === "action")?.name;
  return buildRun(findStep(jobContextOf(status, objects), "own", parent) ?? expect.unreachable());
}

function runOf(status: JobStatus, objects: Objects) {
  const built = build(status, objects);
  return built.ok ? built.run : expect.unreachable(built.message);
}

const laterSteps = {
  script: { run: "true" },
  conditional: { run: "true", if: "${{ needs.left.result == 'success' }}" },
  cleanup: { run: "true", if: "always()" },
  tolerated: { run: "true", "continue-on-error": true },
  gate: { suspend: {} },
  optionalGate: { suspend: {}, if: "${{ needs.left.result == 'success' }}" },
};

const positions = fc.record({
  before: oneOf(0, 1, 2),
  inner: fc.option(
    fc.record({ before: oneOf(0, 1), after: fc.array(oneOf("script", "tolerated", "cleanup"), { maxLength: 1 }) }),
    { nil: undefined, freq: 2 },
  ),
  after: fc.array(keyOfTable(laterSteps), { maxLength: 3 }),
});

function handoffSecondsBefore(later: readonly string[]): string | undefined {
  if (later.length === 0 || (later[0] === "gate" && !later.includes("cleanup"))) return undefined;

  const next = later.find((kind) => kind !== "conditional" && kind !== "cleanup");
  return next === "gate" || next === "optionalGate" ? "3" : "30";
}

test("a Run shows how far its job has come, and what the later steps need from it", () =>
  forAll(positions, 150, ({ before, inner, after }) => {
    const earlier = (length: number) => Array.from({ length }, (_, n) => ({ name: `earlier-${n}`, run: "true" }));
    const done = (length: number) => earlier(length).map(({ name }) => ({ name, phase: "Succeeded" }) as const);
    const later = (kinds: readonly (keyof typeof laterSteps)[]) =>
      kinds.map((kind, n) => ({ name: `later-${n}`, ...laterSteps[kind] }));
    const steps = [...earlier(before), inner ? { name: "action", uses: "setup" } : own, ...later(after)];
    const plan = planWith(jobOf(steps), inner && { steps: [...earlier(inner.before), own, ...later(inner.after)] });
    const status = running(...done(before), inner ? inAction(...done(inner.before), ownStatus) : ownStatus);
    const { metadata, spec } = runOf(status, { plan });

    const sequence = before + (inner?.before ?? 0);
    const remaining = [...(inner?.after ?? []), ...after];
    expect(metadata.annotations?.[annotations.sequence]).toBe(sequence > 0 ? `${sequence}` : undefined);
    expect(metadata.annotations?.[annotations.queueTime]).toBe(sequence > 0 ? undefined : timestamp(now + 3));
    expect(metadata.annotations?.[annotations.handoffSeconds]).toBe(handoffSecondsBefore(remaining));
    expect(spec.mode?.task?.shared?.strict).toBe(true);
  }));

test("the first Runs of jobs and instances that start together queue in the order of the file", () =>
  forAll(fc.tuple(oneOf(undefined, 1, 4), oneOf(0, 1, 2)), 20, ([instances, index]) => {
    const matrix = jobOf([own], { strategy: { matrix: { n: [0, 1, 2] } } });
    const plan = compiled({ jobs: { a: matrix, build: matrix, last: jobOf([own]) } });
    const jobs = {
      a: { phase: "Running", ...(instances && { instances }) },
      build: { phase: "Running", instances: 3 },
    } as const;
    const { metadata } = runOf({ ...running(ownStatus), matrix: { n: index } }, { plan, id: `build.${index}`, jobs });

    expect(metadata.annotations?.[annotations.queueTime]).toBe(timestamp(now + (instances ?? 1) + index));
  }));

const levels = ["job", "caller", "action", "step"] as const;

const environments = fc.record({
  setBy: fc.subarray([...levels]),
  usesAction: usually,
  invalidIn: oneOf(undefined, undefined, undefined, undefined, ...levels, "with", "input"),
});

test("the innermost value of a variable applies, and an invalid value at any level keeps the step from starting", () =>
  forAll(environments, 150, ({ setBy, usesAction, invalidIn }) => {
    const env = (level: (typeof levels)[number]) => ({
      env: { ...(setBy.includes(level) && { LEVEL: level }), ...(invalidIn === level && { INVALID: invalid }) },
    });
    const step = { ...own, ...env("step") };
    const count = invalidIn === "with" ? invalid : invalidIn === "input" ? "${{ 'many' }}" : "${{ job.attempt }}";
    const caller = { name: "action", uses: "setup", with: { count }, ...env("caller") };
    const action = { inputs: { count: { type: "number" } }, steps: [step], ...env("action") } as const;
    const plan = planWith(jobOf([usesAction ? caller : step], env("job")), { ...action, steps: [step] });
    const built = build(running(usesAction ? inAction(ownStatus) : ownStatus), { plan });

    const applies = (level: string) => usesAction || level === "job" || level === "step";
    const value = built.ok && built.run.spec.env?.find(({ name }) => name === "LEVEL")?.value;
    expect(built.ok ? value : built).toEqual(
      invalidIn !== undefined && applies(invalidIn)
        ? { ok: false, reason: "ExpressionFailed", message: expect.stringMatching(/^step "own": .*(INVALID|count)/) }
        : setBy.findLast(applies),
    );
  }));

const downloads = fc.record({
  earlier: fc.array(oneOf("Succeeded", "Skipped"), { maxLength: 2 }),
  isListed: usually,
  usesAction: fc.boolean(),
});

test("a step downloads its artifacts, and the first step of an Action that runs does so for all of its steps", () =>
  forAll(downloads, 40, ({ earlier, isListed, usesAction }) => {
    const statuses = earlier.map((phase, n) => ({
      name: `s${n}`,
      phase,
      ...(phase === "Succeeded" && { runName: "run" }),
    }));
    const artifacts = isListed ? { artifacts: [{ from: "jobs.left.artifacts.dist", path: "dist" }] } : {};
    const before = statuses.map(({ name }) => ({ ...own, name }));
    const steps = usesAction
      ? [{ name: "action", uses: "setup", ...artifacts }]
      : [...before, { ...own, ...artifacts }];
    const plan = planWith(jobOf(steps), { steps: [...before, own] });
    const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;
    const observed = { runtimeOf: () => ({ ...runtime, spec: { ...runtime.spec, artifactStore } }) };
    const jobs = { left: { phase: "Succeeded", artifacts: { dist: artifactOf("a") } } } as const;
    const all = [...statuses, { ...ownStatus, runName: "own" }];
    const { spec } = runOf(usesAction ? running(inAction(...all)) : running(...all), { plan, jobs, observed });

    const isDue = isListed && !(usesAction && earlier.includes("Succeeded"));
    expect(spec.artifactInputs).toEqual(isDue ? [{ ref: artifactOf("a"), path: "dist" }] : undefined);
  }));

const multiline = "a\nB=b";

test("multiline text from a caller or a webhook is passed on, so that the agent can check it in a list of variables", () =>
  forAll(fc.tuple(oneOf("nobody", "parent", "root", "webhook", "job"), fc.boolean()), 30, ([source, usesAction]) => {
    const step = { ...own, env: { LIST: `A=${multiline}` } };
    const plan = planWith(jobOf([usesAction ? { name: "action", uses: "setup" } : step]), { steps: [step] });
    const caller = (name: string) => ({
      metadata: named(name),
      spec: { inputs: { title: source === name ? multiline : "" } },
    });
    const hooked = {
      metadata: named("root", { annotations: { [annotations.senderText]: "title:2:7" } }),
      spec: { inputs: { title: `- ${multiline}` } },
    };
    const observed = { parent: caller("parent"), root: source === "webhook" ? hooked : caller("root") };
    const jobs = { left: { phase: "Succeeded", outputs: { title: source === "job" ? multiline : "" } } } as const;
    const { spec } = runOf(running(usesAction ? inAction(ownStatus) : ownStatus), { plan, jobs, observed });

    const embedded = spec.env?.filter(({ name }) => name.startsWith("KRT_EMBEDDED")).map(({ value }) => value);
    expect(embedded).toEqual(source === "nobody" ? [] : [multiline]);
  }));

const titledSteps = fc.array(oneOf("named", "unnamed", "titled"), { minLength: 1, maxLength: 2 });

test("a step without a name gets its first line as its title, also inside an Action, if the status has space", () =>
  forAll(fc.tuple(titledSteps, titledSteps, rarely), 80, ([outer, inner, isFull]) => {
    const specs = (kinds: readonly string[]) =>
      kinds.map((kind, n) => ({ ...(kind === "named" && { name: `s${n}` }), run: `make ${n}\nmore` }));
    const statuses = (kinds: readonly string[], hasTitles: boolean) =>
      kinds.map((kind, n): StepStatus => {
        const title = kind === "titled" ? "evaluated" : kind === "unnamed" && hasTitles && `make ${n}`;
        return { name: `s${n}`, phase: "Waiting", ...(title && { title }) };
      });
    const jobWith = (hasTitles: boolean) =>
      running(...statuses(outer, hasTitles), inAction(...statuses(inner, hasTitles)));
    const plan = planWith(jobOf([...specs(outer), { name: "action", uses: "setup" }]), { steps: specs(inner) });
    const before = jobWith(false);
    const growth = JSON.stringify(jobWith(true)).length - JSON.stringify(before).length;

    const after = withStepTitles(jobContextOf(before, { plan, bytesLeft: growth - Number(isFull) }), before);
    expect(after).toStrictEqual(jobWith(!isFull));
    expect(after === before).toBe(isFull || growth === 0);
  }));

const waits = fc.record({
  reason: oneOf(undefined, "InsufficientCapacity", "InsufficientCapacity", "WorkspaceLost", "PodDeleted"),
  mentions: oneOf("any Pod of Runtime bash", "Pod bound", "Pod assigned", "Pod earlier", "workspace files"),
  isBound: fc.boolean(),
});

test("the message of a step names no Pod and no workspace of its job", () =>
  forAll(waits, 150, ({ reason, mentions, isBound }) => {
    const run: Run = {
      metadata: named("step"),
      spec: { runtime: "bash", workspace: { name: "files" } },
      status: {
        phase: "Pending",
        ...(reason && { reason }),
        message: `see ${mentions}`,
        assignedPod: "assigned",
        attempts: [{ number: 1, pod: "earlier" }, { number: 2 }],
      },
    };

    const isPublic = mentions.startsWith("any") || (mentions === "Pod bound" && !isBound);
    const messages: Record<string, string> = {
      InsufficientCapacity: mentions.startsWith("any") && !isBound ? `see ${mentions}` : "the job's Pod is full",
      WorkspaceLost: "the job's workspace is unavailable",
    };
    expect(messageOf(run, isBound ? "bound" : undefined)).toBe(
      messages[reason ?? ""] ?? `see ${isPublic ? mentions : `the job's ${mentions.split(" ")[0]}`}`,
    );
  }));

test("a step reports the error of the transfer that its files wait for", () =>
  forAll(fc.tuple(oneOf("save", "restore", "none"), oneOf("save", "restore")), 30, ([transfer, reported]) => {
    const report = JSON.stringify({ retrying: `uid-files-${reported}`, error: "denied" });
    const save = { reason: "Requested", request: "uid-files-save", time: "" } as const;
    const message = failingTransfer({
      metadata: named("files", { annotations: { [annotations.transferReport]: report } }),
      spec: { runtime: "bash", ...(transfer === "restore" && { restoreFrom: { name: "files", archive: "" } }) },
      status: { phase: "Bound", ...(transfer === "save" && { save }) },
    });

    expect(message).toBe(transfer === reported ? `retrying the ${transfer} of the job's files: denied` : undefined);
  }));
