import { expect, test } from "vitest";
import { literalVariableWarnings } from "./literal-variables.ts";

const pathsOf = (value: unknown) =>
  literalVariableWarnings({ env: { ROOT: "/data" }, jobs: { a: { steps: [{ env: { OUT: value } }] } } }).map(
    ({ path }) => path,
  );

test.each(["$HOME/results", `\${ROOT}/out`, "$(ROOT)/out", "${{ inputs.a }}:$PATH", "$KRUNTIME_ARTIFACTS_DIR"])(
  "reports %s",
  (value) => expect(pathsOf(value)).toEqual(["spec.jobs.a.steps[0].env.OUT"]),
);

test.each(["pa$word", "^a$", "$ROOTS", "${{ env.ROOT }}/out", "${{ format('$HOME') }}", 5, null])(
  "does not report %j",
  (value) => expect(pathsOf(value)).toEqual([]),
);
