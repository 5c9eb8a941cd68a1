import { isMap, membersOf, type Surroundings } from "./model.ts";
import { placeOf, withoutLeft } from "./runners.ts";

/** Whether an expression in a job names what is certainly not there. @param job undefined outside of jobs */
export function lacks(
  job: unknown,
  { context, member }: Readonly<Record<"context" | "member", string>>,
  around: Surroundings,
): boolean {
  if (!isMap(job)) return context === "github" && member === "job";
  const isNone = (names: readonly unknown[]) =>
    member !== "*" && !names.some((name) => String(name).toLowerCase() === member.toLowerCase());
  if (context === "steps")
    return isNone(
      [job.steps]
        .flat()
        .filter(isMap)
        .map(({ id }) => id),
    );
  if (context !== "matrix") return false;
  const { matrix = {} } = isMap(job.strategy) ? job.strategy : {};
  if (!isMap(matrix)) return false;
  const { include = [], ...axes } = withoutLeft(matrix, placeOf(job["runs-on"], matrix, around));
  const rows = [axes, include].flat();
  return rows.every(isMap) && isNone(rows.flatMap(membersOf).map(([key]) => key));
}
