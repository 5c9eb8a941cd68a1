import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { testJob } from "../testing/job.ts";

describe("shells", () => {
  test("the default shell stops at the first error, and only `shell: bash` enables pipefail", async () => {
    const job = testJob();
    expect(await job.step({ run: "false | true; echo a; (exit 3); echo b" })).toMatchObject({ code: 3, log: "a\n" });
    expect(await job.step({ shell: "bash", run: "false | true; echo a" })).toMatchObject({ code: 1, log: "" });
    expect(await job.step({ shell: "bash {0}", run: "false; echo a" })).toMatchObject({ code: 0, log: "a\n" });
  });

  test("any program can be the shell", async () => {
    expect((await testJob().step({ shell: "cat {0}", run: "plain text" })).log).toBe("plain text\n");
  });

  test("a missing shell fails only a step that is reached", async () => {
    const job = testJob();
    const step = { shell: "no-such-shell {0}", run: "x" };
    expect(await job.step({ ...step, if: "runner.os == 'Windows'" })).toMatchObject({
      code: 0,
      result: { skipped: true },
    });
    expect((await job.step(step)).result.error).toContain("the shell no-such-shell is not installed");
  });

  test("a step overrides the job's defaults", async () => {
    const job = testJob({
      files: { "a/name": "a", "b/name": "b" },
      request: { defaults: { "working-directory": "a" } },
    });
    expect((await job.step({ run: "cat name" })).log).toBe("a\n");
    expect((await job.step({ run: "cat name", "working-directory": "${{ 'b' }}" })).log).toBe("b\n");
    expect((await job.step({ run: "true", "working-directory": "c" })).result.error).toContain("/c does not exist");
  });

  test("a script can open its output streams by name", async () => {
    expect(await testJob().step({ run: "echo a > /dev/stderr" })).toMatchObject({ code: 0, log: "a\n" });
  });

  test("the output of a background process does not reach the pipes of a later step", async () => {
    const job = testJob();
    await job.step({ run: "true" });
    await job.step({ run: '(until [ -e go ]; do [ -d "$HOME" ]; sleep 0.02; done; echo; touch written) &' });
    expect((await job.step({ run: "touch go; until [ -e written ]; do sleep 0.02; done; echo a" })).log).toBe("a\n");
  });

  test("a background process keeps running and writing after its step", async () => {
    const job = testJob();
    await job.step({ run: '(until [ -e go ]; do [ -d "$HOME" ]; sleep 0.02; done; echo; touch survived) &' });
    writeFileSync(`${job.workspace}/go`, "");
    await expect.poll(() => existsSync(`${job.workspace}/survived`), { timeout: 10_000 }).toBe(true);
  });
});

describe("environment", () => {
  test("the step's env overrides $GITHUB_ENV, which overrides the job's env", async () => {
    const job = testJob({
      request: {
        env: [
          { A: "workflow", B: "workflow" },
          { B: "job", C: "job", D: "job" },
        ],
      },
    });
    await job.step({ run: 'printf "C=file\\nD=file\\nE<<X\\n1\\n2\\nX\\n" >> $GITHUB_ENV' });
    const { log } = await job.step({ env: { D: "step" }, run: 'echo "$A $B $C $D $E ${{ env.C }}"' });
    expect(log).toBe("workflow job file step 1\n2 file\n");
  });

  test("a step can set TMPDIR and names that a shell would not accept, but not the default variables", async () => {
    const job = testJob({ contexts: { github: { sha: "abc" } } });
    const env = { TMPDIR: "${{ runner.temp }}", "a.b": "c", GITHUB_SHA: "other" };
    const { log } = await job.step({ env, run: 'test "$TMPDIR" = "$RUNNER_TEMP"; printenv a.b GITHUB_SHA' });
    expect(log).toBe("c\nabc\n");
  });

  test("the latest directory in $GITHUB_PATH comes first", async () => {
    const job = testJob({ files: { "a/tool": "#!/bin/sh\necho a", "b/tool": "#!/bin/sh\necho b" } });
    await job.step({ run: 'printf "%s\\n" "$PWD/a" "$PWD/b" "$PWD/a" >> $GITHUB_PATH' });
    expect((await job.step({ run: "tool" })).log).toBe("a\n");
  });

  test("all steps share one temporary directory and an npm prefix inside the job", async () => {
    const job = testJob({ files: { tool: '#!/bin/sh\ncat "$1"' } });
    await job.step({
      run: 'mkdir -p "$NPM_CONFIG_PREFIX/bin"; cp tool "$NPM_CONFIG_PREFIX/bin/global"; echo kept > "$TMPDIR/file"',
    });
    const { log } = await job.step({ run: 'global "$TMPDIR/file"; echo "$NPM_CONFIG_PREFIX"' });
    expect(log).toBe(`kept\n${job.home}/.github/npm\n`);
  });

  test("the temporary directory is short enough for sockets, and is deleted with the job", async () => {
    const job = testJob();
    await job.task({ phase: "setup" });
    const directory = (await job.step({ run: 'echo "$TMPDIR"' })).log.trim();
    expect(directory).toMatch(/^\/tmp\/krt-\w{6}\/tmp$/);
    rmSync(job.home, { recursive: true });
    await expect.poll(() => existsSync(directory), { timeout: 20_000 }).toBe(false);
  }, 30_000);

  test("Python installs packages inside the job", async () => {
    const job = testJob({ env: { RUNNER_USER_HOME: "/nonexistent" } });
    await job.task({ phase: "setup" });
    const { log } = await job.step({ shell: "python", run: "import sysconfig; print(sysconfig.get_path('purelib'))" });
    expect(log).toContain(`${job.home}/.github/python/lib`);
  });

  test("job.check_run_id is a number that all steps of a job share", async () => {
    const job = testJob();
    const step = { run: "echo ${{ job.check_run_id }}" };
    const { log } = await job.step(step);
    expect([log, (await job.step(step)).log]).toEqual([expect.stringMatching(/^\d+\n$/), log]);
  });

  test("the event file agrees with github.event", async () => {
    const job = testJob({ contexts: { github: { event: { number: 7 } } } });
    expect(JSON.parse((await job.step({ run: 'cat "$GITHUB_EVENT_PATH"' })).log)).toEqual({ number: 7 });
  });

  test("an invalid environment file fails the step without quoting it", async () => {
    const { code, log } = await testJob().step({ run: 'printf "A=1\\nhunter2\\n" >> $GITHUB_ENV' });
    expect([code, log]).toEqual([1, expect.stringContaining("::error::line 2 of $GITHUB_ENV is neither")]);
    expect(log).not.toContain("hunter2");
  });

  test("a variable that is too large for Linux is named in the error", async () => {
    const { result } = await testJob().step({ env: { BIG: "x".repeat(200_000) }, run: "true" });
    expect(result.error).toContain("the variable BIG is larger than 128 KiB");
  });
});

describe("results", () => {
  test("later steps see outputs that are too large for the Run's status", async () => {
    const job = testJob();
    const first = await job.step({
      id: "a",
      run: 'printf "big=%020000d\\n" 1 >> $GITHUB_OUTPUT; echo "::set-output name=small::1%0A2"',
    });
    expect(first).toMatchObject({ log: "", outputs: { small: "1\n2" } });
    expect(first.outputs.big).toBeUndefined();
    expect(
      (await job.step({ env: { V: "${{ steps.a.outputs.big }}" }, run: "echo ${#V} ${{ steps.a.outcome }}" })).log,
    ).toBe("20000 success\n");
    expect((await job.complete({ big: "${{ steps.a.outputs.big }}" })).result.error).toContain(
      'output "big" is too large',
    );
  });

  test("continue-on-error changes the conclusion, but not the outcome or the exit code", async () => {
    const job = testJob();
    const run = "echo a=1 >> $GITHUB_OUTPUT; exit 2";
    expect(await job.step({ id: "a", "continue-on-error": "${{ 1 == 1 }}", run })).toMatchObject({
      code: 2,
      result: { continued: true },
    });
    const { log } = await job.step({
      run: "echo ${{ steps.a.outcome }} ${{ steps.a.conclusion }} ${{ steps.a.outputs.a }}",
    });
    expect(log).toBe("failure success 1\n");
  });

  test("conditions see the job's status, the step's variables and the files", async () => {
    const job = testJob({ files: { lock: "1" } });
    const ran = async (condition: string) =>
      !(await job.step({ if: condition, env: { A: "1" }, run: "true" }, { jobStatus: "failure" })).result.skipped;
    expect(await ran("env.A")).toBe(false);
    expect(await ran("failure() && env.A && hashFiles('lock') && !hashFiles('none')")).toBe(true);
  });

  test("a timeout stops the script and its children", async () => {
    const job = testJob();
    const { code, result } = await job.step({ "timeout-minutes": "${{ 0.001 }}", run: "sleep 60 & wait" });
    expect([code, result.error]).toEqual([143, "the step exceeded its timeout-minutes"]);
  });

  test("a cancelled step keeps what it has written", async () => {
    const job = testJob();
    const stop = new AbortController();
    const step = { id: "a", run: "echo a=1 >> $GITHUB_OUTPUT; touch started; exec sleep 60" };
    const running = job.task({ phase: "main", key: "a", step }, {}, stop.signal);
    await expect.poll(() => existsSync(`${job.workspace}/started`), { timeout: 10_000 }).toBe(true);
    stop.abort();
    expect(await running).toMatchObject({ code: 143, outputs: { a: "1" } });
  });

  test("a cancelled step gets the grace period of its Runtime to release a lock", async () => {
    const job = testJob({ env: { KRUNTIME_GRACE_PERIOD_MS: "60000" } });
    const stop = new AbortController();
    // The trap outlasts the default period.
    const step = { run: "trap 'sleep 2; rm lock; exit 0' TERM; touch lock; while :; do sleep 0.05; done" };
    const running = job.task({ phase: "main", key: "a", step }, {}, stop.signal);
    await expect.poll(() => existsSync(`${job.workspace}/lock`), { timeout: 10_000 }).toBe(true);
    stop.abort();
    await running;
    expect(existsSync(`${job.workspace}/lock`)).toBe(false);
  });

  test("the summary reaches the agent's file", async () => {
    expect((await testJob().step({ run: 'printf "# Title" >> $GITHUB_STEP_SUMMARY' })).summary).toBe("# Title\n");
  });
});

describe("secrets", () => {
  const options = { env: { KRT_SECRET_1: "hunter2hunter2" } };
  const secrets = { TOKEN: { variable: "KRT_SECRET_1" } };

  test("a program receives a secret only where the step names it, and the runner does not store it", async () => {
    const job = testJob(options);
    const { log } = await job.step(
      { if: "secrets.token != ''", env: { A: "x${{ secrets.TOKEN }}" }, run: "env | grep hunter2" },
      { secrets },
    );
    expect(log).toBe("A=xhunter2hunter2\n");
    expect(readFileSync(`${job.home}/.github/state.json`, "utf8")).not.toContain("hunter2");
  });

  test("secrets and masked values do not become outputs of the Run, even in a later step", async () => {
    const job = testJob(options);
    await job.step({ run: 'echo "KEY=${{ secrets.TOKEN }}" >> $GITHUB_ENV; echo ::add-mask::minted' }, { secrets });
    const { outputs } = await job.step({
      id: "a",
      run: 'printf "key=$KEY\\nother=minted\\nplain=1\\n" >> $GITHUB_OUTPUT',
    });
    expect(outputs).toEqual({ plain: "1" });
    const end = await job.complete({ key: "${{ steps.a.outputs.key }}", plain: "${{ steps.a.outputs.plain }}" });
    expect(end).toMatchObject({ code: 0, result: { warnings: [expect.stringContaining('"key" is not set')] } });
    expect(end.outputs).toEqual({ plain: "1" });
  });

  test("a called workflow receives the secrets that its caller computes", async () => {
    const passed = {
      INNER: { template: "${{ matrix.a }}-${{ secrets.TOKEN }}", contexts: { matrix: { a: "x" } }, secrets },
    };
    expect((await testJob(options).step({ run: "echo ${{ secrets.inner }}" }, { secrets: passed })).log).toBe(
      "x-hunter2hunter2\n",
    );
  });
});

test("in a native workflow, variables and directories are passed to the scripts that follow", async () => {
  const job = testJob({ request: { native: true } });
  await job.step({ run: "echo A=1 >> $GITHUB_ENV; echo /tools >> $GITHUB_PATH" });
  expect(["env", "path"].map((name) => readFileSync(`${job.root}/${name}`, "utf8"))).toEqual([
    "A<<END0\n1\nEND0\n",
    "/tools\n",
  ]);
});
