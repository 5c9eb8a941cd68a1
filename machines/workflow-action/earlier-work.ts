/** The rules against another attempt that would repeat finished work, or rely on work that is no longer there. */
import { listOf } from "#util/list-of.ts";

/** What has happened since the last attempt did its work, and what the user has chosen to ignore. */
export interface LaterEvents {
  /** Describes the later run that has continued the run. */
  readonly continuation?: string | undefined;
  readonly ignoreContinuation: boolean;
  /** The jobs whose kept work is needed again after a cleanup job without `undoes`, at every depth. */
  readonly possiblyUndone: readonly { readonly job: string; readonly cleanup: string }[];
  readonly ignoreCleanup: boolean;
  readonly now: number;
}

export function findContinuation({ continuation, ignoreContinuation }: LaterEvents): string | undefined {
  if (continuation === undefined || ignoreContinuation) return undefined;
  return `${continuation}, so its work could be done twice; to continue anyway, set ignoreContinuation`;
}

export function findUndoneWork({ possiblyUndone, ignoreCleanup }: LaterEvents): string | undefined {
  if (possiblyUndone.length === 0 || ignoreCleanup) return undefined;

  const kept = listOf(new Set(possiblyUndone.map(({ job }) => job)), 5);
  const cleanups = listOf(new Set(possiblyUndone.map(({ cleanup }) => cleanup)), 5);
  return `the work of ${kept} would be kept, but cleanup in ${cleanups} has already run and may have undone it; run all jobs again, or set ignoreCleanup if nothing was undone`;
}
