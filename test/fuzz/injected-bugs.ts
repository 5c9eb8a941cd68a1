/**
 * A deliberately buggy implementation for each target. A target that misses this bug would not find real bugs either.
 */

import { parse as parseToml } from "smol-toml";
import { readResults } from "#add-ons/batches/agent/read-results.ts";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import { parseFieldSelector } from "#api/kubernetes/field-selector.ts";
import { parseLabelSelector } from "#api/kubernetes/label-selector.ts";
import { wholeNumber } from "#api/kubernetes/quantity.ts";
import { recordsIn } from "#api/logs/lines.ts";
import { RecordLine } from "#api/logs/record-line.ts";
import { readBody } from "#apiserver/http/body.ts";
import { parseManifests } from "#cli/manifests/parse.ts";
import { compileSelector } from "#controllers/scheduler/label-selector.ts";
import { decodeCursor } from "#extension-api/logs/cursor.ts";
import { parseLogQuery } from "#extension-api/logs/query.ts";
import { createReceiver } from "#gateway/webhooks/receiver.ts";
import { loadClusterAccess } from "#kube/kubeconfig.ts";
import { lifecycle } from "#machines/index.ts";
import { planNode } from "#runtime/agent/dependencies/node/plan.ts";
import { planOf } from "#runtime/agent/dependencies/python/testing/plans.ts";
import { unpackTarGz } from "#runtime/artifacts/unpack.ts";
import { readEvents } from "#runtime/link/replies.ts";
import { parseOutputs } from "#runtime/outputs/parse.ts";
import { unpackSnapshot } from "#runtime/snapshots/unpack.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { parseDuration } from "#util/duration.ts";
import { propertiesOf } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { compileCondition, compileTemplate } from "#workflows/expressions/compile.ts";
import { evaluateCondition, evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { compileScript } from "#workflows/script/compile-script.ts";
import type { Target } from "./target.ts";
import { affinity } from "./targets/affinity.ts";
import { amounts } from "./targets/amounts.ts";
import { archiveFiles } from "./targets/archives.ts";
import { batchResults } from "./targets/batch-results.ts";
import { bodies } from "./targets/bodies.ts";
import { cursors, logQueries } from "./targets/cursors.ts";
import { deliveries } from "./targets/deliveries.ts";
import { dependencyFiles } from "./targets/dependency-files.ts";
import { e2bRequests } from "./targets/e2b.ts";
import { expressions } from "./targets/expressions.ts";
import { gatewayRequests } from "./targets/gateway.ts";
import { githubFiles } from "./targets/github-files.ts";
import { kubeconfigs } from "./targets/kubeconfigs.ts";
import { printedOutput, realRecords, recordLines } from "./targets/log-records.ts";
import { manifestFiles } from "./targets/manifests.ts";
import { nodeDependencyFiles } from "./targets/node-dependency-files.ts";
import { outputs } from "./targets/outputs.ts";
import { patches, realPatches } from "./targets/patches.ts";
import { requests, server } from "./targets/requests.ts";
import { scripts } from "./targets/scripts.ts";
import { fieldSelectors, labelSelectors } from "./targets/selectors.ts";
import { sessionMessages } from "./targets/session-messages.ts";
import { snapshots } from "./targets/snapshots.ts";
import { statuses } from "./targets/statuses.ts";
import { webhook, webhookBodies } from "./targets/webhook.ts";
import { wire } from "./targets/wire.ts";
import { workflowCommands } from "./targets/workflow-commands.ts";
import { workflowSpecs } from "./targets/workflows.ts";

const handler = webhook();
const language = { compileTemplate, compileCondition, evaluateTemplate, evaluateCondition };
const api = server();
const run = lifecycle("run");

/** Keyed by a description of the bug. */
export const injectedBugs: Readonly<Record<string, Target>> = {
  "output that is missing from the body is not noticed": wire((heads, body) => {
    try {
      return readEvents(heads, body);
    } catch {
      return readEvents(heads, Buffer.concat([body, Buffer.of(0)]));
    }
  }),
  "printed text is not escaped, so it can be a workflow command": workflowCommands((text) => text),
  "a GitHub file with errors is accepted": githubFiles((text) => ({ ...importGithub(text), findings: [] })),
  "a list of nothing is a failure of the webhook": webhookBodies({
    ...handler,
    handle: async (request) =>
      request.body.includes("[null]") ? { status: 500, body: "null" } : handler.handle(request),
  }),
  "a body with a name of every JavaScript object is an error": bodies((method, bytes, type) => {
    if (bytes.includes("__proto__")) throw new TypeError("it is not extensible");
    return readBody(method, bytes, type);
  }),
  "an update with null in it is an error": requests({
    ...api,
    handle: async (request) => {
      if (request.method === "PUT" && Object.values(propertiesOf(request.body)).includes(null))
        throw new TypeError("it is null");
      return api.handle(request);
    },
  }),
  "a merge changes the object in place": patches({
    ...realPatches,
    merge: (current, patch) => Object.assign(propertiesOf(current), patch),
  }),
  "the last requirement is not looked at": labelSelectors((text) => parseLabelSelector(text.replace(/,[^,]*$/, ""))),
  "what is escaped stays escaped": fieldSelectors((text) =>
    parseFieldSelector(text).map((term) => ({ ...term, value: term.value.replaceAll("\\", "\\\\") })),
  ),
  "everything has a label called constructor": affinity((selector) => {
    const compiled = compileSelector(selector);
    return { ...compiled, matches: (labels) => compiled.matches({ constructor: "function", ...labels }) };
  }),
  "values lose the spaces at their ends": outputs((file) => {
    const parsed = parseOutputs(file);
    if (!parsed.ok) return parsed;

    const trimmed = Object.entries(parsed.outputs).map(([key, value]) => [key, `${value} `] as const);
    return { ok: true, outputs: Object.fromEntries(trimmed) };
  }),
  "pyproject.toml is assumed to be valid": dependencyFiles((files) => {
    parseToml(files["pyproject.toml"] ?? "");
    return planOf(files);
  }),
  "package.json is assumed to be valid": nodeDependencyFiles((project, options) => {
    JSON.parse(project.texts.get("package.json") ?? "{}");
    return planNode(project, options);
  }),
  "errors have no place": expressions({
    ...language,
    compileTemplate: (text, scope, path) => {
      const { template, errors } = compileTemplate(text, scope, path);
      return {
        template,
        errors: errors.map((error) => ({ ...error, message: error.message.replace(/^\d+:\d+/, "1:0") })),
      };
    },
  }),
  "a template that is wrong is taken as right": workflowSpecs((spec, where) => {
    const compiled = compileWorkflow(spec, where);
    return compiled.ok
      ? compiled
      : compileWorkflow({ jobs: { a: { "runs-on": "b", steps: [{ name: "s", run: "true" }] } } });
  }),
  "values are put into the script": scripts((template, ...rest) => {
    const result = compileScript(template, ...rest);
    return result.ok ? { ok: true, script: { ...result.script, source: template.text } } : result;
  }),
  "an archive that climbs out writes outside": archiveFiles(async (files, ...rest) => {
    try {
      await unpackTarGz(files, ...rest);
    } catch (error) {
      if (error instanceof ArtifactInvalidError && error.message.includes('".."')) await files.makeDirectory("/w/out");
      throw error;
    }
  }),
  "an archive's size is not looked at": archiveFiles((files, bytes, directory, limits) =>
    unpackTarGz(files, bytes, directory, { ...limits, bytes: Number.POSITIVE_INFINITY }),
  ),
  "a reader takes another attempt": recordLines({
    ...realRecords,
    read: (line) => RecordLine.read(line.replace('"attempt":2', '"attempt":1')),
  }),
  "spaces at the end of a line are lost": printedOutput({
    ...realRecords,
    encode: (records) =>
      realRecords.encode(records.flatMap(recordsIn).map((one) => ({ ...one, message: one.message.trimEnd() }))),
  }),
  "a cursor resumes one record too late": cursors((run, text) => {
    const position = decodeCursor(run, text);
    return { ...position, seq: position.seq + 1 };
  }),
  "a number of lines is not checked": logQueries((query) => ({
    ...parseLogQuery({}),
    tailLines: Number(query.tailLines ?? 1),
  })),
  "a status loses its message": statuses([
    {
      ...run,
      ...(run.persistence && {
        persistence: {
          ...run.persistence,
          toStatus: (snapshot) => ({ ...run.persistence?.toStatus(snapshot), message: undefined }),
        },
      }),
    },
  ]),
  "a malformed session message leaves the connection open and unserved": sessionMessages((session) => ({
    connect: (socket) => session.connect({ ...socket, close: () => {} }),
  })),
  "the gateway accepts any token": gatewayRequests({ identify: async () => ({ username: "anyone" }) }),
  "a delivery reports a run that was not stored": deliveries((deps) => async (request) => ({
    ...(await createReceiver(deps)(request)),
    result: "Started",
  })),
  "the E2B API accepts any key": e2bRequests({ authenticate: async () => ({ username: "anyone" }) }),
  "a snapshot's limits are ignored": snapshots((session, bytes) => unpackSnapshot(session, bytes)),
  "a page loses its first result": batchResults(async (...args) => {
    const page = await readResults(...args);
    return { ...page, results: page.results.slice(page.results.indexOf("\n") + 1) };
  }),
  "a problem stands before the file": manifestFiles((file, text) => {
    const { documents, problems } = parseManifests(file, text);
    return { documents, problems: problems.map((problem) => ({ ...problem, line: problem.line - 1 })) };
  }),
  "an error exposes a JavaScript message": kubeconfigs((choice) => {
    try {
      return loadClusterAccess(choice);
    } catch {
      throw new TypeError("Cannot read properties of null (reading 'clusters')");
    }
  }),
  "quantities are counted in floating point": amounts({
    parseDuration,
    parseTime,
    wholeNumber: (text) => {
      const [, digits] = /^(\d*\.\d+)k$/.exec(text) ?? [];
      const value = Number(digits) * 1000;
      return digits === undefined ? wholeNumber(text) : Number.isSafeInteger(value) ? value : undefined;
    },
  }),
};
