/**
 * A pipeline with 35 jobs, a matrix, a called Workflow and two failures. The tests and the pictures in the manual share
 * it.
 */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { New } from "#api/meta.ts";
import { namespace } from "#test/integration/support/cluster.ts";

export const expression = (text: string): string => `\${{ ${text} }}`;

export const job = (needs: readonly string[], ...steps: StepSpec[]): JobSpec => ({
  "runs-on": "bash",
  ...(needs.length > 0 && { needs: [...needs] }),
  steps,
});

const unitTests = `echo "::group::Install dependencies"
for name in express pg vitest; do echo "added $name"; done
echo "::endgroup::"
passes() { for n in $(seq $1 $2); do printf '\\033[32mPASS\\033[0m test_%s\\n' $n; done; }
passes 1 150
if [ "$SHARD" = "windows 22 4" ]; then
  echo "::error file=src/cart.test.ts,line=42::expected the total to be 30, but it was 29.99"
  status=1
fi
passes 151 300
exit \${status:-0}`;

const compile = `sleep 1
echo "::warning file=src/db.ts,line=7::connect() is deprecated"
cat >> "$GITHUB_STEP_SUMMARY" <<'END'
## Bundle sizes

| Bundle | Size |
| --- | ---: |
| api | 212 kB |
| web | **96 kB** |

See the [size budget](https://example.com/budget).
END`;

export const deploy: New<Workflow> = {
  metadata: { name: "deploy", namespace },
  spec: {
    jobs: {
      backup: job([], { name: "Back up the database", run: "sleep 0.5; echo done" }),
      migrate: job(["backup"], {
        id: "apply",
        name: "Apply migrations",
        run: `echo applying 0007_users.sql; echo 'psql: relation "users" already exists' >&2; exit 3`,
      }),
    },
  },
};

export const ci: New<Workflow> = {
  metadata: { name: "ci", namespace },
  spec: {
    "run-name": `Test ${expression("inputs.branch")}`,
    inputs: { branch: { required: true }, coverage: { type: "boolean", default: false } },
    jobs: {
      build: job(
        [],
        { name: "Check out", run: "echo done" },
        { name: `Compile ${expression("inputs.branch")}`, run: compile },
      ),
      lint: job(["build"], { name: "Lint", run: "echo no problems" }),
      docs: job(["build"], { name: "Check links", run: "echo no broken links" }),
      test: {
        ...job(["build"], {
          id: "unit",
          name: "Run unit tests",
          env: { SHARD: ["os", "node", "shard"].map((name) => expression(`matrix.${name}`)).join(" ") },
          run: unitTests,
        }),
        strategy: {
          "fail-fast": false,
          matrix: { node: [20, 22, 24], os: ["linux", "windows"], shard: [1, 2, 3, 4, 5] },
        },
      },
      staging: { needs: ["build"], uses: "deploy" },
      notify: {
        ...job(["lint", "docs", "test", "staging"], { name: "Send a message", run: "echo sent" }),
        if: "always()",
      },
    },
  },
};
