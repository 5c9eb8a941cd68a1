import { expect, test } from "vitest";
import { shell, TestJob, temporaryDirectory } from "../testing/job.ts";

const python = shell("/", "python3 -c 'import sys; print(sys.executable)'", process.env);

/** Saves what the script creates, deletes the first job's files, and restores the entry in a second job. */
async function transfer(path: string, script: string, prepare = ":") {
  const env = { RUNNER_CACHE: temporaryDirectory() };
  const first = new TestJob(env);
  const job = new TestJob(env);
  first.run(script);
  await first.uses("actions/cache/save@v4", { key: "k", path });
  first.run('rm -rf ~ "$PWD"');
  job.run(prepare);
  return { job, first, ...(await job.uses("actions/cache@v4", { key: "k", path })) };
}

test("a restored virtual environment runs its programs, and imports the new job's project", async () => {
  const { job, outputs } = await transfer(
    ".venv",
    `${python} -m venv --without-pip .venv; echo "$PWD/src" > "$(echo .venv/lib/*/site-packages)/project.pth"
    printf '#!%s\\nimport project' "$PWD/.venv/bin/python" > .venv/bin/tool; chmod 555 .venv/bin/tool; touch -d @1000 .venv/bin/tool`,
  );
  job.write({ "src/project.py": "print('new')" });
  expect(outputs).toEqual({ "cache-hit": "true" });
  expect(job.run(". .venv/bin/activate; tool; stat -c '%a %Y' .venv/bin/tool")).toBe("new\n555 1000");
});

test("a directory beside the workspace and its links move, and files with checksums stay unchanged", async () => {
  const { job, first } = await transfer(
    "../deps",
    `mkdir -p ../deps/_cacache; cd ../deps; echo text > file; ln -s "$PWD/file" link; echo ~ > _cacache/a; printf '%s\\0' ~ > binary`,
  );
  const { home } = first.directories;
  expect(job.run("cd ../deps; echo new > file; cat link _cacache/a binary")).toBe(`new\n${home}\n${home}\0`);
});

test.each([
  ["Poetry", "app", "-py3.12"],
  ["Pipenv", "app/Pipfile", ""],
])("an environment gets the name that %s derives from the project's new path", async (_, hashed, suffix) => {
  const digest = `import base64, hashlib, os; print(base64.urlsafe_b64encode(hashlib.sha256(os.path.abspath(b"${hashed}")).digest()).decode()[:8])`;
  const locate = `env=~/virtualenvs/app-$(${python} -Sc '${digest}')${suffix}`;
  const script = `${locate}; mkdir -p $env; echo $env/bin > $env/path`;
  const { job } = await transfer("~/virtualenvs", script, "mkdir app; touch app/pyproject.toml");
  expect(job.run(`${locate}; cat $env/path`)).toBe(job.run(`${locate}; echo $env/bin`));
});

test.each([
  ["miss if the job has another Python", "mkdir -p ~/.github/pythons/other", {}, ""],
  ["hit if the job can still set up its Python", ":", { "cache-hit": "true" }, "venv"],
])("a virtual environment is a %s", async (_, prepare, expected, files) => {
  const script = `base=~/.github/pythons/old/bin; mkdir -p venv/bin; ln -s $base/python venv/bin; echo "home = $base" > venv/pyvenv.cfg`;
  const { job, outputs } = await transfer("venv", script, prepare);
  expect([outputs, job.run("ls")]).toEqual([expected, files]);
});
