import { expect, test } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { runtimes } from "#api/resources.ts";
import { validationServer } from "../lint/server.ts";
import { readCode } from "../sessions/run-code.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";
import { warnAboutLanguage } from "./script-language.ts";

const servers: Record<string, NonNullable<RuntimeSpec["server"]>> = {
  bash: { type: "Injected" },
  tools: { type: "Injected" },
  ml: { type: "Injected", interpreter: "python" },
  custom: { type: "Injected", command: ["ruby"] },
};

async function warningFor(file: string, script: string, name: string): Promise<string> {
  const { env, err } = fakeEnvironment();
  const { client, close } = await validationServer(env.clock, env.random);
  const namespace = "default";
  const server = servers[name];
  const template = { spec: { containers: [{ name: "runtime", image: "debian" }] } };
  if (server) await client.of(runtimes).create({ metadata: { name, namespace }, spec: { server, template } });

  await warnAboutLanguage(file, script, name, { client, namespace, env });
  close();
  return err.text;
}

test.each([
  ["a.py", "x", "bash", "a.py looks like a Python script, but Runtime bash runs scripts with bash. Use -r python, or"],
  ["A.MJS", "x", "ml", "Runtime ml runs scripts with python. Use -r node"],
  ["a.sh", "x", "node", "Use -r bash"],
  ["a.rb", "x", "bash", "Start the script with the line #!/usr/bin/env ruby"],
  ["-", "# Train\r\nimport os\r\n", "bash", "standard input looks like a Python script"],
  ["job", 'import fs from "node:fs";', "bash", "JavaScript"],
  ["ci.yaml", "jobs: {}", "bash", "use `krt workflow run -f FILE`"],
])("%s with %j on the Runtime %s gets a warning", async (file, script, runtime, want) => {
  expect(await warningFor(file, script, runtime)).toContain(want);
});

test.each([
  ["a.py", "#!/usr/bin/env python3\n", "bash"],
  ["a.py", "x", "ml"],
  ["a.py", "x", "unreadable"],
  ["a.rb", "x", "custom"],
  ["a.sh", "x", "tools"],
  ["-", "python3 <<END\nimport os\nEND", "bash"],
])("%s with %j on the Runtime %s gets no warning", async (file, script, runtime) => {
  expect(await warningFor(file, script, runtime)).toBe("");
});

test("run-code warns only if the file does not fit a known language", async () => {
  const { env, err } = fakeEnvironment(fakeFiles({ "a.js": "", "a.py": "" }));
  for (const flags of [
    { file: "a.py" },
    { file: "a.js", in: "web" },
    { file: "a.js", language: "javascript" as const },
  ])
    await readCode(undefined, flags, env);
  expect(err.text).toBe("");
  await readCode(undefined, { file: "a.js" }, env);
  expect(err.text).toContain("a.js looks like a JavaScript script, but it runs as python");
});
