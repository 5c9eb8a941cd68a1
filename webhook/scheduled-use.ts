import { usedBy } from "#workflows/collect-templates.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { checkRunPermissionIf, type Review } from "./check.ts";
import type { Lookups } from "./lookups.ts";
import type { Verdict } from "./verdict.ts";

/** Writing an Action or Workflow that a schedule uses runs code, so it needs the same permission as the schedule. */
export function checkScheduledUse(request: Review, lookups: Lookups): Promise<Verdict> {
  return checkRunPermissionIf(request, lookups, async () => {
    const caller = await scheduledCaller(request, lookups);
    return caller && `the scheduled ${caller} uses this ${request.kind}, so changing it`;
  });
}

/** Returns a Workflow with a schedule that uses the object, directly or indirectly, as `Workflow NAME`. */
async function scheduledCaller({ kind, namespace, object }: Review, lookups: Lookups): Promise<string | undefined> {
  const callers = new Map<string, Set<string>>();
  const scheduled = new Set<string>();
  let token: string | undefined;
  do {
    const page = await lookups.workflowPage(namespace, token);
    for (const { metadata, spec } of page.items) {
      const caller = `Workflow ${metadata.name}`;
      if (plainTriggers(spec).schedule.length > 0) scheduled.add(caller);
      const { workflows, actions } = usedBy(spec.jobs);
      for (const used of [...workflows.map((name) => `Workflow ${name}`), ...actions.map((name) => `Action ${name}`)])
        callers.set(used, (callers.get(used) ?? new Set<string>()).add(caller));
    }
    token = page.metadata.continue;
  } while (token);

  const reached = new Set(callers.get(`${kind} ${object.metadata.name}`));
  for (const caller of reached) for (const next of callers.get(caller) ?? []) reached.add(next);
  return [...reached].find((caller) => scheduled.has(caller));
}
