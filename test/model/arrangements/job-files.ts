import { persistentWorkspaces, runs } from "#api/resources.ts";
import { type JobFilesEvent, restoreJobFiles } from "#machines/job-files/machine.ts";
import { timestamp } from "#util/time.ts";
import { waitingRun } from "../samples/job-files.ts";
import { archiveOf } from "../samples/samples.ts";
import { arranged, type Scenario } from "./arranged.ts";
import { namespace } from "./pool.ts";
import { job, step, WorkflowFixture } from "./workflow-fixture.ts";

const id = "build";
const userRuns = [waitingRun];
const seen = (archive?: string): JobFilesEvent => ({
  type: "WORKSPACE_SEEN",
  archive,
  hasRestoreFailed: false,
  userRuns,
});

const failedJob: Scenario<WorkflowFixture, JobFilesEvent> = {
  name: "a failed job whose files a user's Run needs",
  start: restoreJobFiles(),
  events({ context: { savedFiles } }) {
    if (savedFiles === undefined) return [seen(archiveOf("save"))];
    return [
      { type: "WORKSPACE_MISSING", userRuns },
      ...(savedFiles === archiveOf("save") ? [seen(archiveOf("again"))] : []),
    ];
  },
  follows: (_, { type }) => (type === "WORKSPACE_MISSING" ? seen() : undefined),
  async build() {
    const fixture = new WorkflowFixture({ spec: { jobs: { [id]: job([step("test")]) } } }, ({ status }) =>
      status?.jobs?.[id]?.savedFiles === undefined ? "InWorkspace" : "Saved",
    );
    await fixture.start();
    await fixture.exists();
    await fixture.fail(id, "test");

    const { plane } = fixture;
    const name = await fixture.workspaceName(id);
    await fixture.until(
      async () => (await plane.find(persistentWorkspaces, name))?.spec.ttlSecondsAfterUnused !== undefined,
    );
    await plane.create(runs, {
      metadata: { name: "exec", namespace },
      spec: { runtime: "bash", source: { inline: "true" }, workspace: { name } },
    });

    // The saved workspace stays until a path needs it to be missing.
    fixture.loses = ({ verb }) => verb === "delete";
    return fixture;
  },
};

export const jobFilesArrangements = arranged<WorkflowFixture, JobFilesEvent>({
  scenarios: [failedJob],
  arrange: {
    async WORKSPACE_SEEN(fixture, { archive }) {
      if (archive === undefined) return;

      const save = {
        reason: "NodeDrain",
        time: timestamp(fixture.plane.clock.now()),
        request: "save",
        archive,
      } as const;
      await fixture.setWorkspace(id, { phase: "Bound", boundPod: "p", boundPodUID: "u", save });
    },
    async WORKSPACE_MISSING(fixture) {
      const key = { namespace, name: await fixture.workspaceName(id) };
      await fixture.plane.client.of(persistentWorkspaces).patch(key, { metadata: { finalizers: null } });
      fixture.loses = () => false;
    },
  },
});
