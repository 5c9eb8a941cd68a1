import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowPermissions } from "#console/protocol.ts";
import { plainTriggers, type Schedule as ScheduleEntry } from "#workflows/plain/triggers.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { useFetched } from "../live/fetched.ts";
import { valueText } from "../model/titles.ts";
import { ConfirmedActions } from "./confirmed-actions.tsx";
import { At } from "./time.tsx";

const pause = {
  label: "Pause",
  description: "This schedule starts no runs until you resume it. Runs that have already started continue.",
};
const resume = {
  label: "Resume",
  description: "This schedule starts runs again. The times that passed during the pause get no runs.",
};

interface Props {
  readonly workflow: Workflow;
  readonly upcoming: readonly string[] | undefined;
}

/** The entries of a Workflow's schedule, each of which can be paused, and the next scheduled times. */
export function Schedule({ workflow: { metadata, spec }, upcoming }: Props) {
  const { namespace = "", name, generation } = metadata;
  const path = pathTo("rights", namespace, "workflows", name);
  const mayChange = useFetched<WorkflowPermissions>([path]).get(path)?.value?.change;
  const entries = plainTriggers(spec).schedule;
  const toggle = (index: number, suspend: boolean) => ({
    ...(suspend ? pause : resume),
    perform: () => apiRequest("POST", pathTo("workflows", namespace, name, "schedule"), { index, generation, suspend }),
  });
  return (
    <section class="schedule" aria-label="Schedule">
      <h2>Next scheduled runs</h2>
      {entries.map((entry, index) => {
        const { cron, suspend } = entry;
        const isAmbiguous = entries.some((other) => other !== entry && other.cron === cron);
        // The number is the value for `krt workflow backfill --entry`, which counts from 0.
        const details = [...(isAmbiguous ? [`entry ${index}`] : []), ...detailsOf(entry)].join(", ");
        return (
          <div key={index} class="head">
            <span>
              <code>{cron}</code> <span class="dim">{details}</span> {suspend && <strong>paused</strong>}
            </span>
            {mayChange && (
              <ConfirmedActions actions={[toggle(index, !suspend)]} subject={`${name} (${cron}, ${details})`} />
            )}
          </div>
        );
      })}
      {upcoming?.length === 0 && <p class="dim">No runs are scheduled.</p>}
      <ol>
        {upcoming?.map((time) => (
          <li key={time}>
            <At time={time} withDate />
          </li>
        ))}
      </ol>
    </section>
  );
}

const detailsOf = ({ timezone = "UTC", timeZone = timezone, inputs = {} }: ScheduleEntry): string[] => [
  timeZone,
  ...Object.entries(inputs).map(([name, value]) => `${name}=${valueText(value)}`),
];
