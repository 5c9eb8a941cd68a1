import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs, workflows } from "#api/resources.ts";
import { systemConnect } from "#cli/system/connect.ts";
import { bashRun, namespace } from "#test/integration/support/cluster.ts";
import { programOf } from "#test/integration/support/entry.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { requireProgram } from "#test/support/system-programs.ts";

const run = promisify(execFile);

let directory: string;
let env: NodeJS.ProcessEnv;
beforeAll(async () => {
  directory = await mkdtemp("/tmp/kc-");
  const up = await krtInProcess("", ["local", "up", "--detach", "--runtimes", "bash", "--state-dir", directory]);
  expect(up.code, up.err).toBe(0);
  const program = `#!/bin/sh\nexec ${process.execPath} ${programOf("krt")} "$@"\n`;
  await writeFile(join(directory, "krt"), program, { mode: 0o755 });
  const path = [directory, process.env.PATH].join(delimiter);
  env = { ...process.env, PATH: path, KUBECONFIG: join(directory, "kubeconfig"), HOME: directory, TERM: "dumb" };
  const { client, close } = await systemConnect({ file: join(directory, "kubeconfig") });
  await client.of(runs).create(bashRun("hello-world", "true"));
  const jobs = { build: { "runs-on": "bash", steps: [{ name: "one", run: "true" }] } };
  await client.of(workflows).create({ metadata: { name: "release-notes", namespace }, spec: { jobs } });
  await close();
});
afterAll(async () => {
  await krtInProcess("", ["local", "down", "--force", "--state-dir", directory]);
  await rm(directory, { recursive: true, force: true });
});

/** For each shell, returns the completions that Tab offers at the end of a line. */
const shells: Record<string, (line: string) => Promise<string[]>> = {
  async bash(line) {
    const script = `eval "$(krt completion bash)"
      COMP_LINE='${line}'; COMP_WORDS=(${line.replaceAll("=", " = ")} ${line.endsWith(" ") ? "''" : ""}); COMP_CWORD=$(( \${#COMP_WORDS[@]} - 1 ))
      _krt_complete; printf '%s\\n' "\${COMPREPLY[@]}"`;
    return lines((await run(requireProgram("bash"), ["--norc", "-c", script], { env })).stdout);
  },
  async fish(line) {
    const script = `krt completion fish | source; complete -C '${line}'`;
    return lines((await run(requireProgram("fish"), ["--no-config", "-c", script], { env })).stdout);
  },
  // zsh completes only in its line editor, so it runs in a terminal, and the line is read after Tab has changed it.
  async zsh(line) {
    const inner = join(directory, "inner.zsh");
    await writeFile(
      inner,
      `autoload -U compinit; compinit -u -D
       eval "$(krt completion zsh)"
       show() { print -r -- "line<$BUFFER>"; zle kill-whole-line; }
       zle -N show; bindkey '^X' show; PS1='ready> '
      `,
    );
    const script = `zmodload zsh/zpty; zpty z ${requireProgram("zsh")} -f -i
      zpty -w z 'source ${inner}'
      zpty -r -m z seen '*ready> *'
      zpty -w -n z $'${line}\\t\\x18'
      zpty -r -m z seen '*line<*>*'
      print -r -- $seen`;
    const { stdout } = await run(requireProgram("zsh"), ["-f", "-c", script], { env, timeout: 60_000 });
    const completed = /line<([^>]*)>/.exec(stdout)?.[1] ?? stdout;
    return [completed.trim().split(" ").at(-1) ?? ""];
  },
};

const lines = (text: string) => text.split("\n").filter(Boolean);

/** Each partial line, and the completion of its last word. */
const cases: Record<string, string> = {
  "krt func": "function",
  "krt get hel": "hello-world",
  "krt logs -n default hel": "hello-world",
  "krt --namespace=default workflow --context krt-local run rel": "release-notes",
  "krt workflow run rel": "release-notes",
  "krt describe workflow rel": "release-notes",
  "krt list --runtime b": "bash",
  "krt explain ExitN": "ExitNonZero",
  "krt list --context krt-l": "krt-local",
};

test.each(Object.keys(shells))("%s completes commands and the names of cluster objects", async (name) => {
  for (const [line, word] of Object.entries(cases)) {
    expect([line, await shells[name]?.(line)]).toEqual([line, [word]]);
  }
});

test("all names are offered when nothing is typed yet", async () => {
  for (const name of ["bash", "fish"]) {
    const words = await shells[name]?.("krt get ");
    expect(words).toEqual(expect.arrayContaining(["hello-world"]));
  }
});
