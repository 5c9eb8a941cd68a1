import type { FormerInstance, JobStatus } from "#api/kinds/workflow-run.ts";
import { withFormerId } from "#api/workflows/moved-instances.ts";
import { newJob } from "#machines/job/machine.ts";
import { jsonEqual } from "#util/json.ts";
import type { MatrixInstance } from "../plan.ts";
import { memberOf } from "../values/values.ts";
import { instanceKey } from "./matrix.ts";

type Values = MatrixInstance["values"];

/**
 * Creates an instance that is new to its matrix. It starts with its job's attempt number, so that no child reuses a
 * name from before a Retry. The history of earlier instances with the same values is preserved.
 */
export function newInstance({ attempt = 1, opened, former }: JobStatus, id: string, values: Values): JobStatus {
  const known = former?.find(({ matrix }) => jsonEqual(matrix, values));
  return {
    ...newJob(),
    ...(attempt > 1 && { attempt }),
    ...(opened !== undefined && { opened }),
    ...(known !== undefined && { attempts: known.attempts.map((each) => withFormerId(each, known.id, id)) }),
    matrix: { ...values },
  };
}

/** Returns the status of an instance under its new ID. */
export function moveInstance(instance: JobStatus, from: string, to: string): JobStatus {
  const attempts = instance.attempts?.map((each) => withFormerId(each, from, to));
  return { ...withFormerId(instance, from, to), ...(attempts && { attempts }) };
}

/** Returns the former instances that have not returned to the matrix. */
export function remainingFormerInstances(
  former: readonly FormerInstance[],
  instances: readonly { readonly values: Values }[],
) {
  return former.filter(({ matrix }) => !instances.some(({ values }) => jsonEqual(values, matrix)));
}

/** Returns the listed instances of a matrix, with their IDs. */
export function instancesIn(
  jobs: Readonly<Record<string, JobStatus>>,
  id: string,
  count: number,
): [string, JobStatus][] {
  const keys = Array.from({ length: count }, (_, index) => instanceKey(id, index));
  return keys.flatMap((key) => {
    const status = memberOf(jobs, key);
    return status === undefined ? [] : [[key, status]];
  });
}
