/** Runs databases as services with the settings from GitHub's documentation, on images that match the official ones. */
import { beforeAll, describe, expect, test } from "vitest";
import { ends, setUpIsolatedJobs } from "#test/cluster/isolated-jobs.ts";
import { installPlatform } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { image } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";

const [postgres, redis] = ["postgres", "redis"].map((name) => `localhost/kruntimes-cluster/${name}:1`);

describe.runIf(ownCluster)("PostgreSQL and Redis", () => {
  beforeAll(async () => {
    await installPlatform();
    script("job-image.sh", "services/postgres", "services/redis");
  });

  test.each([false, true])("become healthy and write their files if allowSudo is %s", async (allowSudo) => {
    const { run } = await setUpIsolatedJobs({ defaultForJobs: true, allowSudo }, image("kruntimes-bash"));
    const job = {
      "runs-on": "ubuntu-latest",
      container: postgres,
      services: {
        db: { image: postgres, env: { POSTGRES_PASSWORD: "test" }, ports: [5432], options: "--health-cmd pg_isready" },
        cache: { image: redis, ports: [6379], options: '--health-cmd "redis-cli ping"' },
      },
      steps: [
        { run: "PGPASSWORD=test psql -h db -U postgres -c 'create table t ()' -c checkpoint" },
        { run: "PGPASSWORD=wrong psql -h db -U postgres -l 2>&1 | grep 'password authentication failed'" },
        { shell: "bash", run: "exec 3<>/dev/tcp/cache/6379; echo SAVE >&3; head -n 1 <&3 | grep +OK" },
      ],
    };
    const { output, jobs } = await run({ on: "push", jobs: { test: job } }, "--isolated");
    expect(ends(jobs), output).toEqual({ test: "Succeeded" });
  });
});
