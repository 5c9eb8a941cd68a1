/** Python handlers in files with awkward names, from finding the file to the first call. */
import { spawn } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openSystemFiles } from "#files/system-files.ts";
import { systemClock } from "#system/clock.ts";
import { programFiles } from "../handlers/program-files.ts";
import { findHandler } from "./handler.ts";
import { listenForWorkers } from "./worker-port.ts";

const ok = `
def work(): return "ok"
def handle():
  import concurrent.futures, multiprocessing
  with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool: return pool.submit(work).result()`;

test.each([
  ["json.handle", { "json.py": `import json; json.dumps${ok}` }],
  ["time.handle", { "time.py": `import time; time.sleep${ok}` }],
  ["email.handle", { "email.py": `import urllib.request, email.utils, helper${ok}`, "helper.py": "" }],
  ["worker.handle", { "worker.py": `assert __name__ == "worker"${ok}` }],
  ["resize.v2.handle", { "resize.v2.py": ok }],
  ["jobs/resize.v2.handle", { "jobs/resize.v2.py": `from . import helper${ok}`, "jobs/helper.py": "" }],
  ["v1.2/resize.handle", { "v1.2/resize.py": ok }],
  ["jobs.resize.handle", { "jobs/resize.py": ok, "jobs.resize.py": "raise ImportError()" }],
  ["types.app.handle", { "types/app.py": `from . import helper${ok}`, "types/helper.py": "" }],
  ["app.handle", { "app.py": `from statistics import own${ok}`, "statistics.py": "own = 1" }],
])(
  "the handler %s is loaded from outside the working directory, also by a spawned process",
  async (handler, sources) => {
    const root = await mkdtemp(`${tmpdir()}/modules-`);
    for (const [name, text] of Object.entries(sources)) {
      await mkdir(dirname(`${root}/source/${name}`), { recursive: true });
      await writeFile(`${root}/source/${name}`, text);
    }

    const { args } = await findHandler(await openSystemFiles(root), `${root}/source`, handler);
    const port = await listenForWorkers(`${root}/s`, 10_000, systemClock);
    const { connected } = port.expect("w", "s");
    const env = { ...process.env, KRUNTIME_WORKER: JSON.stringify({ name: "w", secret: "s", maxAnswerBytes: 10_000 }) };
    for (const file of Object.entries(programFiles(root, "worker.py"))) await writeFile(...file);
    const program = `${root}/worker.py`;
    const child = spawn("python3", [program, port.path, ...args], { cwd: root, env, stdio: "ignore" });
    onTestFinished(async () => {
      child.kill();
      port.close();
      await rm(root, { recursive: true });
    });
    const worker = await connected;
    await worker.ready();
    expect(String((await worker.call({ id: "c", body: Buffer.alloc(0) })).response.body)).toBe('"ok"');
  },
);
