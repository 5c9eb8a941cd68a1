/** The tables of `krt session list` and `krt session snapshot list`. */

import type { Run } from "#api/kinds/run.ts";
import type { SessionSnapshot } from "#api/kinds/session-snapshot.ts";
import { sessionInfoOf } from "#sdk/sessions/info.ts";
import { formatDuration } from "#util/duration.ts";
import type { VerbFlags } from "../kinds/types.ts";
import { labelPairs, type TableColumn } from "../output/format.ts";

const created: TableColumn = { header: "CREATED", read: ({ metadata }) => metadata.creationTimestamp };
const labels: TableColumn = { header: "LABELS", read: (object) => labelPairs(object).join(",") };

export const sessionColumns = ({ showLabels }: VerbFlags): TableColumn[] => [
  { header: "PHASE", read: ({ status }: Run) => status?.phase ?? "Pending" },
  { header: "RUNTIME", read: ({ spec }: Run) => spec.runtime },
  { header: "POD", read: ({ status }: Run) => status?.assignedPod },
  created,
  { header: "EXPIRES", read: (run: Run) => sessionInfoOf(run).expirationTime?.replace(/\.\d+/, "") },
  ...(showLabels ? [labels] : []),
];

export const snapshotColumns = (): TableColumn[] => [
  { header: "SESSION", read: ({ spec }: SessionSnapshot) => spec.session },
  { header: "RUNTIME", read: ({ spec }: SessionSnapshot) => spec.runtime },
  { header: "BYTES", read: ({ spec }: SessionSnapshot) => spec.ref.sizeBytes },
  { header: "TTL", read: ({ spec }: SessionSnapshot) => spec.ttlSeconds && formatDuration(spec.ttlSeconds * 1000) },
  created,
];
