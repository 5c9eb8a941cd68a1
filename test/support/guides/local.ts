/** The commands and programs of the guides that work on a local cluster with the Runtimes `bash` and `python`. */
import { stringify } from "yaml";
import { type BlockTest, program, save, serving } from "./blocks.ts";

const apply = (object: object): string =>
  `${save("object.json", JSON.stringify(object))}kubectl apply -f object.json\n`;

const workflowRun = (name: string, jobs: object) => ({
  apiVersion: "kruntimes.io/v1alpha1",
  kind: "WorkflowRun",
  metadata: { name },
  spec: { jobs },
});

const bashRuntime = {
  apiVersion: "kruntimes.io/v1alpha1",
  kind: "Runtime",
  metadata: { name: "bash" },
  spec: { template: { spec: { containers: [{ name: "runtime", image: "debian" }] } } },
};

const job = (...steps: readonly object[]) => ({ "runs-on": "bash", steps });

/** Starts a WorkflowRun that waits at the gate `deploy/approve`. */
const waitingRun = (name: string): string => `
  ${apply(workflowRun(name, { deploy: job({ name: "approve", suspend: { outputs: { answer: {} } } }, { name: "say", run: "echo ok=$OK", env: { OK: expression("steps.approve.outputs.answer") } }) }))}
  kubectl wait workflowrun/${name} --for=jsonpath='{.status.jobs.deploy.steps[0].phase}'=Suspended --timeout=60s
`;

function expression(text: string): string {
  return `\${{ ${text} }}`;
}

/** Runs a script as a workflow step, after a step `a` whose outputs would be dangerous if they ran as code. */
function asStep(run: string): string {
  const outputs = `printf '%s\\n' 'title=a $(b) c' 'files=one two' >> "$KRUNTIME_OUTPUTS"; echo '{}' > post.json`;
  const jobs = { show: job({ name: "a", run: outputs }, { name: "b", run }) };
  const manifest = { ...workflowRun("", jobs), metadata: { generateName: "expressions-" } };
  return `${save("run.json", JSON.stringify(manifest))}krt workflow run -f run.json --follow`;
}

const deployAndCall = (file: string) => (handler: string) =>
  `${save(file, handler)}krt function deploy ${file}\nkrt function call ${file.split(".")[0]} '{}'; echo`;

const withSession = (script: string): string =>
  `krt session start --name lab --runtime bash\n${script}\nkrt session close lab\nkubectl delete run lab`;

const actions: readonly BlockTest[] = [
  {
    page: "docs/concepts/workflow-actions.md",
    contains: "krt workflow stop",
    replace: { "ci-x7k2p": "to-stop" },
    script: (block) =>
      `${waitingRun("to-stop")}${block}kubectl wait workflowrun/to-stop --for=jsonpath='{.status.reason}'=Stopped --timeout=60s`,
  },
  {
    page: "docs/concepts/workflow-actions.md",
    contains: "krt workflow resume",
    script: (block) => `${waitingRun("ci-x7k2p")}${block}krt logs -f workflowrun/ci-x7k2p`,
    output: "...ok=yes",
  },
  {
    page: "docs/concepts/workflow-actions.md",
    contains: "--all-jobs",
    script: (block) => {
      const step = { name: "work", run: "true" };
      const jobs = { build: job(step), test: { ...job(step), strategy: { matrix: { n: [0, 1, 2] } } } };
      const wait = "krt workflow watch to-rerun\n";
      const commands = block.replaceAll("ci-x7k2p", "to-rerun").replaceAll("\n", `\n${wait}`);
      return `${apply(workflowRun("to-rerun", jobs))}${wait}${commands}`;
    },
    output: "...to-rerun Succeeded ... attempt 4 ...",
  },
  {
    page: "docs/concepts/workflow-actions.md",
    contains: "--set regions=",
    script: (block) => {
      const deploy = {
        ...job({ name: "deploy", run: `test ${expression("matrix.region")} != south` }),
        strategy: { "fail-fast": false, matrix: { region: expression("fromJSON(inputs.regions)") } },
      };
      const spec = { inputs: { regions: { default: '["north", "south"]' } }, jobs: { deploy } };
      const run = workflowRun("regions-x7k2p", {});
      return `
        ${apply({ ...run, kind: "Workflow", metadata: { name: "regions" }, spec })}
        ${apply({ ...run, spec: { workflowRef: { name: "regions" } } })}
        kubectl wait workflowrun/regions-x7k2p --for=jsonpath='{.status.phase}'=Failed --timeout=60s
        ${block}
        kubectl wait workflowrun/regions-x7k2p --for=jsonpath='{.status.phase}'=Succeeded --timeout=60s`;
    },
  },
];

const githubWorkflow = { on: "push", jobs: { test: { "runs-on": "ubuntu-latest", steps: [{ run: "echo tested" }] } } };
const githubProject = `mkdir -p project/.github/workflows; cd project
${save(".github/workflows/ci.yml", stringify(githubWorkflow))}git init -q; git add .; git commit -qm "Add CI"
`;

const workflows: readonly BlockTest[] = [
  {
    page: "docs/concepts/workflows.md",
    contains: "krt workflow run release",
    script: (block) => `awk '/^\`\`\`/ { n++; next } n == 1' docs/concepts/workflows.md | kubectl apply -f -\n${block}`,
    output: "...app-1.2.tgz...stable",
  },
  {
    page: "docs/reference/expressions.md",
    contains: "words(steps",
    replace: { "curl -d": "echo", ' "$URL"': "" },
    script: asStep,
    output: '...| a $(b) c\n...| Title: a $(b) c\n...| {"title": "a $(b) c"}\n...| Title: a $(b) c\n...| one\n...| two',
  },
  {
    page: "docs/concepts/github-actions.md",
    contains: "krt local run .github",
    script: (block) => apply({ ...bashRuntime, metadata: { name: "ubuntu-latest" } }) + githubProject + block,
    output: "...tested\n...Succeeded...",
  },
  {
    page: "docs/concepts/github-actions.md",
    contains: "krt local run --list",
    script: (block) => githubProject + block,
    output: "FILE...\n...test runs on this-machine\n...Succeeded...",
  },
  {
    page: "docs/concepts/github-actions.md",
    contains: "--event-file tag.json",
    script: (block) => githubProject + block,
    output: "...Succeeded...",
  },
  {
    page: "docs/concepts/github-actions.md",
    contains: "krt workflow import",
    script: (block) => `${githubProject}${block}kubectl apply -f ci.yaml`,
    output: "workflow.kruntimes.io/ci ...",
  },
  {
    page: "docs/concepts/github-actions.md",
    contains: "--secret GITHUB_TOKEN",
    replace: { "generic workflow-secrets": "generic token-example" },
    script: (block) => `${githubProject}export GITHUB_TOKEN=made-up; echo made-up > token.txt\n${block}`,
    output: "...Succeeded...\nsecret/token-example created",
  },
  { page: "docs/reference/expressions.md", contains: "bash -c", script: asStep, output: "...| a $(b) c" },
  { page: "docs/reference/expressions.md", contains: "jq --arg", script: asStep, output: '..."title": "a $(b) c"' },
  {
    page: "docs/concepts/secrets.md",
    contains: "--secret-file",
    script: (block) => {
      const env = { A: expression("secrets.PASSWORD"), B: expression("secrets.TOKEN") };
      const run = workflowRun("ci", { check: job({ name: "check", env, run: 'test "$A $B" = "from-file from-env"' }) });
      return `echo PASSWORD=from-file > .secrets; export TOKEN=from-env\n${save("ci.yaml", `${stringify(bashRuntime)}---\n${stringify(run)}`)}${block}`;
    },
    output: "secret/workflow-secrets created\n...Succeeded...",
  },
];

const functions: readonly BlockTest[] = [
  { page: "docs/concepts/functions.md", contains: "krt function deploy greet.py", output: '{"hello":"Ada"}' },
  {
    page: "docs/concepts/functions.md",
    contains: "deployFunction",
    script: (block) => `${save("greet.py", "def handle(event): return {'hello': event['name']}")}${program(block)}`,
    output: "{ hello: 'Ada' }",
  },
  {
    page: "docs/reference/gateway.md",
    contains: "connectGateway",
    replace: {
      '"https://runtimes.example.com", token,': "process.env.URL, token: process.env.TOKEN,",
      "my-team": "default",
    },
    script: (block) => `
      ${save("greet.py", "def handle(event): return {'hello': event['name']}")}krt function deploy greet.py
      export URL=$(kubectl -n kube-public get configmap kruntimes-gateway -o jsonpath='{.data.url}')
      kubectl -n kube-public get configmap kruntimes-gateway -o jsonpath='{.data.ca\\.crt}' > ca.crt
      export TOKEN=$(cat "$XDG_STATE_HOME/krt/token") NODE_EXTRA_CA_CERTS=ca.crt
      ${program(block)}
      krt function delete greet`,
    output: "{ hello: 'Ada' }...Linux...",
  },
  {
    page: "docs/reference/gateway.md",
    contains: "Idempotency-Key",
    replace: { "kubectl -n my-team create token my-app": 'cat "$XDG_STATE_HOME/krt/token"', "my-team": "default" },
    output: '..."answer":"42"...',
  },
  ...[
    { contains: "context.response", file: "created.py", output: '{"path":...}' },
    { contains: "new Response", file: "response.mjs", output: '{"path":...}' },
    { contains: "yield", file: "stream.py", output: '{"n":0}\n{"n":1}\n{"n":2}' },
  ].map(({ contains, file, output }) => ({
    page: "docs/concepts/handlers.md",
    contains,
    output,
    script: (block: string) => `${deployAndCall(file)(block)}\nkrt function delete ${file.split(".")[0]}`,
  })),
  {
    page: "docs/concepts/handlers.md",
    contains: "asyncio.run",
    replace: { '"redis", 6379': '"127.0.0.1", PORT' },
    script: (block) => {
      const server = `net.createServer((s) => s.on("data", () => s.write("+PONG\\r\\n"))).listen(0, "127.0.0.1", function () { console.log("PORT =", this.address().port) })`;
      const use = `${save("handler", block)}cat server.log handler > ping.py; krt function deploy ping.py
        krt function call ping '{}'; krt function call ping '{}'; krt function delete ping`;
      return serving(`node -e '${server}'`, "PORT", use);
    },
    output: '"+PONG""+PONG"...',
  },
];

const findFreePort = `port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')`;

const sessionPorts: readonly BlockTest[] = [
  {
    page: "docs/concepts/session-ports.md",
    contains: "krt session port-forward",
    replace: { "$ ": "", "9000:8000": ":$port", "server 8000": "server -b 127.0.0.1 $port" },
    script(block) {
      const [start, forward = ""] = block.split("\n");
      const use = `until curl -fsS --noproxy '*' "http://$(grep -o '127[0-9.:]*' server.log | head -1)"; do sleep 0.1; done`;
      return withSession(`${findFreePort}\n${start}\n${serving(forward, "Forwarding from", use)}kill $server`);
    },
    output: "...Directory listing...",
  },
  {
    page: "docs/concepts/session-ports.md",
    contains: "session.forwardPort",
    replace: { "server 8000": "server -b 127.0.0.1 8000" },
    script: (block) =>
      `${findFreePort}\n${save("program.mts", block)}sed -i "s/8000/$port/" program.mts\nnode program.mts`,
    output: "Hello",
  },
  {
    page: "docs/concepts/session-ports.md",
    contains: "krt session url",
    replace: { "$ ": "" },
    script: (block) => withSession(block.split("\n")[0] ?? ""),
    output: "http://8000-....localhost:.../?kruntimes-token=...",
  },
];

const sessions: readonly BlockTest[] = [
  {
    page: "docs/concepts/sessions.md",
    contains: "krt session cp ./data",
    replace: { "krt session shell": "echo 'echo in the shell; exit' | script -qec 'krt session shell' /dev/null" },
    script: (block) => `mkdir data; seq 3 > data/numbers.csv\n${block}kubectl delete run lab`,
    output: "...in the shell...\n3 data/numbers.csv",
  },
  {
    page: "docs/concepts/sessions.md",
    contains: "sum.py",
    script: (block) => program(`${block}console.log(stdout)`),
    output: "3",
  },
  {
    page: "docs/concepts/sessions.md",
    contains: "--open-timeout",
    replace: { "$ ": "", "10s": "2s" },
    script: (block) => `
      limit() { kubectl patch runtime bash --type=merge -p '{"spec":{"autoscaling":{"maxReplicas":'$1'}}}'; }
      limit 1
      for n in 1 2 3 4 5 6 7 8; do ${block.split("\n")[0]} --runtime bash || break; done
      kubectl get runs -o name | grep /session- | xargs kubectl delete
      limit 8`,
    output: "krt: session session-... is waiting (InsufficientCapacity): ...",
  },
  { page: "docs/concepts/code-interpreter.md", contains: "prices", script: program, output: "12\nIndexError\nworking" },
  { page: "docs/concepts/code-interpreter.md", contains: "run-code lab", script: withSession, output: "42" },
  {
    page: "docs/concepts/code-interpreter.md",
    contains: "createContext",
    script: program,
    output: "python,javascript,report",
  },
  {
    page: "docs/concepts/sessions.md",
    contains: "listProcesses",
    script: program,
    output: "web exec python3 ...\n...exitCode: 143...",
  },
  {
    page: "docs/concepts/session-files.md",
    contains: "session.watch",
    script: program,
    output: "Created out\nCreated out/report.txt",
  },
  {
    page: "docs/concepts/session-files.md",
    contains: "uploadFolder",
    script: (block) => `mkdir -p data; echo 1,2 > data/sales.csv\n${program(block)}cat results/counts.txt`,
    output: "{ fileCount: 1, sizeBytes: 18, skipped: [] }\n1 input/sales.csv",
  },
  { page: "docs/concepts/session-files.md", contains: "greet.sh", script: program, output: "hello again" },
  {
    page: "docs/concepts/session-files.md",
    contains: "$ krt session cp",
    script: (block) =>
      withSession(`mkdir data; mkfifo data/server.sock; krt session exec lab 'mkdir out; echo 1,2 > out/result.csv'
        ${[...block.matchAll(/^\$ (.+)$/gm)].map(([, command]) => command).join("\n")}; cat result.csv`),
    output: "krt: skipped data/server.sock: it is a pipe, socket or device\n1,2",
  },
  {
    page: "docs/concepts/session-files.md",
    contains: "tar -cz -C out",
    script: (block) =>
      withSession(`mkdir result; krt session exec lab 'mkdir out; echo copied > out/a'\n${block}cat result/a`),
    output: "copied",
  },
  {
    page: "docs/concepts/sessions.md",
    contains: "--show-labels",
    script: (block) => `${block}kubectl delete run chat-17`,
    output: "chat-17 Ready ...user=u17...",
  },
  {
    page: "docs/concepts/sessions.md",
    contains: "joinSession",
    script: (block) => `${program(block)}node program.mts\nkubectl delete run -l user=u17`,
    output: "1\n2",
  },
  {
    page: "docs/concepts/sessions.md",
    contains: "krt session extend",
    replace: { "chat-17": "lab" },
    script: withSession,
    output: "session lab has no timeout\nsession lab ends at ...",
  },
  { page: "docs/concepts/session-snapshots.md", contains: "original.snapshot", script: program, output: "prepared" },
  { page: "docs/concepts/session-snapshots.md", contains: "krt session pause", script: withSession, output: "draft" },
  { page: "docs/reference/mcp.md", contains: "krt mcp config", output: '"mcpServers": {' },
  {
    page: "docs/reference/mcp.md",
    contains: "--http",
    replace: { "8931": "0" },
    script: (block) =>
      serving(
        block,
        "http://",
        `curl -s -o /dev/null -w '%{http_code}' "$(grep -om1 'http://[0-9.:]*/mcp' server.log)"`,
      ),
    output: "401",
  },
];

const helloRun = "kubectl delete run hello --ignore-not-found; krt run --name hello --runtime bash -- echo hello\n";

const commandLine: readonly BlockTest[] = [
  {
    page: "README.md",
    contains: "kubectl apply",
    output: "workflowrun.kruntimes.io/greeting created\nworkflowrun.kruntimes.io/greeting condition met\nHELLO, WORLD",
  },
  {
    page: "docs/getting-started/sdks.md",
    contains: "submitTask",
    script: program,
    output: "computing\nthe answer is 42",
  },
  { page: "docs/concepts/batches.md", contains: "item {}", output: "item 1\nitem 2\nitem 3" },
  { page: "docs/reference/batch-behavior.md", contains: "--expand", output: "1: photos/small-cat.png" },
  {
    page: "docs/concepts/handlers.md",
    contains: "tr a-z",
    script: (block) => `${save("upper.sh", block)}echo ada | krt map --file upper.sh --handler handle`,
    output: "ADA",
  },
  { page: "docs/concepts/batches.md", contains: "divide.py", output: "6\n4\n3" },
  { page: "docs/concepts/batches.md", contains: "for await", script: program, output: "0 4\n1 ExitNonZero" },
  { page: "docs/concepts/batches.md", contains: "--name tens", output: '10\n50\n{"index":4,...\nBatch tens deleted' },
  { page: "docs/getting-started/sdks.md", contains: "submitWorkflow", script: program, output: "Deploy?\nSucceeded" },
  { page: "docs/operations/troubleshooting.md", contains: "krt local up" },
  { page: "docs/reference/krt.md", contains: "krt local up", output: "hello" },
  { page: "docs/reference/krt.md", contains: "the second -n", replace: { "my-team": "default" }, output: "1:root:..." },
  {
    page: "docs/getting-started/local-cluster.md",
    contains: "krt local down",
    script: (block) => `export XDG_STATE_HOME=$XDG_STATE_HOME/2\n${block}`,
    output: "hello",
  },
  {
    page: "docs/getting-started/local-cluster.md",
    contains: "kubectl explain",
    replace: { DIR: "$XDG_STATE_HOME/krt" },
    script: (block) => helloRun + block,
    output: "run.kruntimes.io/hello condition met",
  },
  {
    page: "docs/concepts/logs.md",
    contains: "krt logs hello",
    script: (block) => {
      const source = { inline: 'echo "attempt $KRUNTIME_ATTEMPT"; test "$KRUNTIME_ATTEMPT" = 2' };
      const spec = { runtime: "bash", source, retryPolicy: { maxAttempts: 2, backoff: "1s" } };
      return `
        kubectl delete run hello --ignore-not-found
        ${apply({ apiVersion: "kruntimes.io/v1alpha1", kind: "Run", metadata: { name: "hello" }, spec })}
        ${apply(workflowRun("release-x7", { build: job({ name: "pack", run: "echo packed" }) }))}
        kubectl wait run/hello --for=condition=Succeeded --timeout=60s
        ${block}`;
    },
    output: "20...Z attempt 2\n...build/pack...packed",
  },
  {
    page: "docs/concepts/logs.md",
    contains: "import { connect }",
    script: (block) => helloRun + program(block),
    output: "hello\nhello",
  },
  {
    page: "docs/getting-started/console.md",
    contains: "krt console",
    script: (block) => `${serving(block, "http://", `curl -fsSL -b '' "$(grep -om1 'http://[^ ]*' server.log)"`)}`,
    output: "...<title>...",
  },
];

/** Leaves a failed run with an artifact in the archive only. */
const archivedRun = (name: string): string => `
  ${apply(workflowRun(name, { build: job({ run: 'echo packed | tee "$KRUNTIME_ARTIFACTS_DIR/report.txt"' }), test: job({ run: "false" }) }))}
  kubectl wait workflowrun/${name} --for=jsonpath='{.status.phase}'=Failed --timeout=60s
  kubectl delete workflowrun ${name}
`;

const archive: readonly BlockTest[] = [
  {
    page: "docs/concepts/archive.md",
    contains: "list-archived",
    script: (block) => archivedRun("to-find") + block,
    output: "to-find Failed JobFailed ...\nto-find Failed JobFailed ...",
  },
  {
    page: "docs/concepts/archive.md",
    contains: "krt logs",
    replace: { nightly: "to-read" },
    script: (block) => archivedRun("to-read") + block,
    output: "...packed\nkind: ArchivedWorkflowRun",
  },
  {
    page: "docs/concepts/archive.md",
    contains: "delete-archived",
    replace: { nightly: "to-erase" },
    script: (block) => archivedRun("to-erase") + block,
  },
  {
    page: "docs/concepts/archive.md",
    contains: "metadata.uid",
    replace: { demo: "to-identify" },
    script: (block) => archivedRun("to-identify") + block,
    output: "...-...-...-...-...",
  },
];

/** Returns the commands of a block that also shows their output. */
const commandsOf = (block: string): string => [...block.matchAll(/^\$ (.*)$/gm)].map(([, line]) => line).join("\n");

const confinedRuntime = apply({ ...bashRuntime, metadata: { name: "confined" } });

const containment: readonly BlockTest[] = [
  {
    page: "docs/operations/limits.md",
    contains: "greedy",
    script: (block) => commandsOf(block).replace("\n", " || true\n"),
    output: "Reason: DiskLimitExceeded",
  },
  {
    page: "docs/operations/confinement.md",
    contains: "kubectl patch",
    replace: { bash: "confined" },
    script: (block) => confinedRuntime + block,
    output: "...confined patched",
  },
  {
    page: "docs/operations/confinement.md",
    contains: "jsonpath",
    replace: { bash: "reported" },
    script: (block) => `
      ${apply({ ...bashRuntime, metadata: { name: "reported" }, spec: { ...bashRuntime.spec, confinement: "BestEffort" } })}
      until ${commandsOf(block)} | grep Landlock; do sleep 0.2; done`,
    output: "...Landlock...",
  },
];

export const localBlockTests: readonly BlockTest[] = [
  ...commandLine,
  ...actions,
  ...archive,
  ...containment,
  ...workflows,
  ...functions,
  ...sessions,
  ...sessionPorts,
];
