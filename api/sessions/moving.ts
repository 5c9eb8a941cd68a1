/**
 * When the Pod of a session is deleted, the session moves: the agent saves its files as for a pause, and the Run is
 * scheduled again at once.
 */

import type { Run, RunSpec, RunStatus } from "../kinds/run.ts";
import type { RuntimeSpec } from "../kinds/runtime.ts";
import { savesWorkspaces } from "../runtimes/spec.ts";

/** Whether the session could move at all. A workspace is saved separately, and `pauseOnDrain` asks for a pause instead. */
export const canChangePods = ({ mode, workspace }: RunSpec): boolean =>
  mode?.session !== undefined && workspace === undefined && !mode.session.pauseOnDrain;

/** Saved files can contain secrets. If the Runtime has turned saves off, the session itself must have asked for them. */
export const movesWithItsFiles = (spec: RunSpec, runtime: RuntimeSpec | undefined): boolean =>
  runtime !== undefined &&
  canChangePods(spec) &&
  (savesWorkspaces(runtime) || spec.mode?.session?.pauseOnTimeout === true);

/** Whether the session has left its Pod, and is not Ready on the next Pod yet. */
export const isMoving = (status: Pick<RunStatus, "moveTime" | "snapshot"> | undefined): boolean =>
  status?.moveTime !== undefined && status.snapshot !== undefined;

/** Returns the termination that applies now. A session that is closed while it moves needs a Pod to store its results. */
export const terminationOf = ({ spec, status }: Pick<Run, "spec" | "status">): RunSpec["termination"] =>
  spec.termination?.mode === "Drain" && isMoving(status) ? undefined : spec.termination;
