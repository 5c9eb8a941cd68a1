import { stringify } from "yaml";
import { apiVersion } from "#api/labels.ts";
import { type BlockTest, save } from "../blocks.ts";
import { apply, bashRuntime, expression, job, workflowRun } from "./manifests.ts";

/** Runs a script as a workflow step, after a step `a` whose outputs would be dangerous if they ran as code. */
function asStep(run: string): string {
  const outputs = `printf '%s\\n' 'title=a $(b) c' 'files=one two' >> "$KRUNTIME_OUTPUTS"; echo '{}' > post.json`;
  const jobs = { show: job({ name: "a", run: outputs }, { name: "b", run }) };
  const manifest = { ...workflowRun("", jobs), metadata: { generateName: "expressions-" } };
  return `${save("run.json", JSON.stringify(manifest))}krt workflow run -f run.json --follow`;
}

const githubWorkflow = { on: "push", jobs: { test: { "runs-on": "ubuntu-latest", steps: [{ run: "echo tested" }] } } };
const githubProject = `mkdir -p project/.github/workflows; cd project
${save(".github/workflows/ci.yml", stringify(githubWorkflow))}git init -q; git add .; git commit -qm "Add CI"
`;

const salesJobs = { load: job({ run: "true" }), report: { needs: "load", ...job({ run: "bash report.sh" }) } };
const sales = {
  apiVersion,
  kind: "Workflow",
  metadata: { name: "sales" },
  spec: { source: { path: "." }, jobs: salesJobs },
};
/** A run that has failed, and whose fix is both in the folder and deployed. */
const failedSales = `mkdir sales; cd sales; ${save("workflow.yaml", stringify(sales))}
  echo false > report.sh; krt workflow deploy -f workflow.yaml
  krt workflow run sales --name sales-x7k2p --follow || true
  echo 'echo fixed' > report.sh; krt workflow deploy -f workflow.yaml
`;

/** Returns a command that saves the block of a page that has a file name after its language. */
const saveBlock = (page: string, file: string): string =>
  `sed -n '/^\`\`\`yaml ${file}$/,/^\`\`\`$/p' docs/concepts/${page} | sed '1d;$d' > ${file}\n`;

export const workflows: readonly BlockTest[] = [
  {
    page: "docs/concepts/triggers.md",
    contains: "X-Hub-Signature-256",
    script: (block) => `sed -n '/^apiVersion/,/Welcome/p' docs/concepts/triggers.md > greet.yaml\n${block}`,
    output: '{"result":"Started","workflowRun":"greet-..."}',
  },
  {
    page: "docs/concepts/workflows.md",
    contains: "krt workflow run release",
    script: (block) => `awk '/^\`\`\`/ { n++; next } n == 1' docs/concepts/workflows.md | kubectl apply -f -\n${block}`,
    output: "...app-1.2.tgz...stable",
  },
  {
    page: "docs/concepts/workflows.md",
    contains: "git diff",
    script: (block) => `
      git init -q origin
      mkdir origin/src
      export KRUNTIME_OUTPUTS=$PWD/outputs
      commit() { git -C origin -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m change; }
      commit
      for file in src/app.py README.md; do
        touch origin/$file
        git -C origin add $file
        commit
        rm -rf checkout
        git clone -q --depth 2 "file://$PWD/origin" checkout
        (cd checkout; ${block})
      done
      cat outputs
    `,
    output: "changed=true\nchanged=false",
  },
  {
    page: "docs/concepts/workspaces.md",
    contains: "--upload",
    script: (block) => `${saveBlock("workspaces.md", "sort.yaml")}${block}cat sorted.txt`,
    output: "apple\npear",
  },
  {
    page: "docs/concepts/code.md",
    contains: "deploy -f nightly.yaml",
    script: (block) => saveBlock("code.md", "nightly.yaml") + block,
    output: "...loading\nWorkflow nightly created",
  },
  {
    page: "docs/concepts/failures.md",
    contains: "--reuse",
    script: (block) => `${failedSales}${block}`,
    output: "...| fixed\n...| fixed",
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
    contains: "--allow-environment",
    script: (block) => githubProject + block,
    output: "...Succeeded...",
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
  {
    page: "docs/reference/expressions.md",
    contains: "TITLE<<",
    replace: { '>> "$KRUNTIME_ENV"': '| tee -a "$KRUNTIME_ENV"' },
    script: asStep,
    output: "...| TITLE<<...\n...| a $(b) c",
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
