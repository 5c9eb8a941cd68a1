import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { invalid } from "#api/validation/rule.ts";
import { jobIdFinder } from "#api/workflows/moved-instances.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { savedArchive } from "#api/workspaces/save.ts";
import { errorMessage } from "#util/error-message.ts";
import type { Check, Review } from "./check.ts";
import type { Lookups } from "./lookups.ts";
import { controllingWorkflowRun } from "./ownership.ts";
import { admitted, type Verdict, verdictOf } from "./verdict.ts";
import { denied, undecided } from "./workspace-permission.ts";

type Request = Review<PersistentWorkspace>;

/** A save holds the workspace's Runs and releases its Pod, so changing `spec.save` requires the `use` permission. */
export const checkSave: Check<PersistentWorkspace> = async (request, { lookups, controller }) => {
  const { object, oldObject, requester } = request;
  if (Boolean(object.spec.save) === Boolean(oldObject?.spec.save) || requester?.username === controller)
    return admitted;
  return checkUse(request, object.metadata.name, lookups).catch(failClosed);
};

/** Agents restore any archive that a workspace names, so only admission protects the saved files. */
export const checkRestore: Check<PersistentWorkspace> = async (request, { lookups, controller }) => {
  if (request.object.spec.restoreFrom === undefined) return admitted;

  const check = request.requester?.username === controller ? checkMove : checkSource;
  return check(request, lookups).catch(failClosed);
};

const failClosed = (error: unknown): Verdict => undecided(errorMessage(error));

async function checkUse({ namespace, requester }: Request, name: string, lookups: Lookups): Promise<Verdict> {
  if (requester === undefined) return undecided("the request does not identify the user");

  const access = await lookups.mayUse(requester, namespace, name);
  return access.allowed ? admitted : denied(requester, namespace, name, access.why);
}

async function checkSource(request: Request, lookups: Lookups): Promise<Verdict> {
  const { namespace, object } = request;
  const { name = "", archive } = object.spec.restoreFrom ?? {};
  const reject = (field: string, message: string, advice: string) =>
    verdictOf([invalid(`spec.${field}`, message, advice)]);
  if (hasIsolatedPod(object))
    return reject("mode", "a workspace with an isolated Pod cannot be restored", "Use the mode RuntimePodLocal.");

  const permission = await checkUse(request, name, lookups);
  if (permission.kind !== "admitted") return permission;

  const source = await lookups.workspace(namespace, name);
  if (source === undefined)
    return reject(
      "restoreFrom.name",
      `there is no PersistentWorkspace ${name} in namespace ${namespace}`,
      "Restore a workspace before you delete it.",
    );
  if (source.spec.runtime !== object.spec.runtime)
    return reject("runtime", `workspace ${name} belongs to Runtime ${source.spec.runtime}`, "Use the same Runtime.");
  if (savedArchive(source) === archive) return admitted;
  return reject(
    "restoreFrom.archive",
    `workspace ${name} is not saved in this archive`,
    "Wait for its condition Saved, and copy its status.save.archive.",
  );
}

/** The controller has no `use` permission. It can only give a job the files that the job has recorded. */
async function checkMove({ namespace, object }: Request, lookups: Lookups): Promise<Verdict> {
  const owner = controllingWorkflowRun(object);
  const run = owner && (await lookups.workflowRunWithJobs(namespace, owner.name));
  const jobs = run?.status?.jobs;
  const job = jobs?.[jobIdFinder(jobs)(object)];
  const isLive = run?.metadata.uid === owner?.uid && run?.metadata.deletionTimestamp === undefined;
  if (isLive && job?.savedFiles === object.spec.restoreFrom?.archive) return admitted;
  return {
    kind: "forbidden",
    message: "the controller may only restore the saved files of a job of an existing WorkflowRun",
  };
}
