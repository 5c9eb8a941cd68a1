/** The child of a job with `batch`. */

import { batchFilesStamp } from "#api/artifacts/stamp.ts";
import { hasBatchEnded } from "#api/batches/children.ts";
import { listOfText } from "#api/batches/item-text.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { Items } from "#api/kinds/chunk.ts";
import { batches } from "#api/resources.ts";
import { reportsPodProblem } from "#api/runtimes/pod-problem.ts";
import { whyNeverFits } from "#api/runtimes/spec.ts";
import { needsAction } from "#api/status/action-required.ts";
import { rulesVersionOf } from "#api/workflows/rules-version.ts";
import type { JobFields } from "#machines/job/status.ts";
import type { ChildProgress } from "#machines/job-workflow/machine.ts";
import { resolveReference } from "#workflows/artifacts/artifacts.ts";
import { attemptAnnotation, childMeta, retentionAnnotation, shareAnnotations } from "#workflows/children/meta.ts";
import { formatErrors } from "#workflows/compile/field-error.ts";
import { runtimeName } from "#workflows/compile/runtime-name.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import type { batchOutputs } from "#workflows/jobs/batch.ts";
import type { BatchWork } from "#workflows/plan.ts";
import { compileScript } from "#workflows/script/compile-script.ts";
import { languageOf, runtimeLanguage } from "#workflows/script/language.ts";
import { withWorkingDirectoryInPath } from "#workflows/script/python-path.ts";
import { installOf } from "#workflows/source/install.ts";
import { checkSourceStore, sourceInputs } from "#workflows/source/source.ts";
import { embeddedValues } from "#workflows/values/embedded-values.ts";
import { scriptVariables } from "#workflows/values/env.ts";
import { inputSources } from "../run/input-sources.ts";
import type { BuiltChild, ChildKind, ChildResult, NotBuilt } from "./child-kind.ts";
import { envOf, type JobContext, jobValuesOf } from "./context.ts";
import { batchReads } from "./reads.ts";
import { batchResources } from "./resources.ts";

export const batchChild: ChildKind<Batch> = {
  resource: batches,
  informer: (informers) => informers.batches,
  find: (context, name) => context.batches?.get(name),
  nameField: (batchName) => ({ batchName }),
  build: buildBatch,
  wait: waitOfBatch,
  reads: batchReads,
  result: endOfBatch,
};

/** The Batch's own message can name a Pod, which the status of a workflow must not expose. */
function waitOfBatch({ metadata, spec, status }: Batch, context: JobContext): ChildProgress["wait"] {
  const reason = status?.phase === "Running" ? status.reason : undefined;
  if (reason === undefined || reason === "BackingOff") return undefined;

  const neverFitsReason = whyNeverFits(spec, context.runtimeOf(spec.runtime));
  if (neverFitsReason !== undefined) return { reason: "RequestTooLarge", message: neverFitsReason };

  const message = status?.message;
  const hasCause = reason === "NoReadyPods" && (reportsPodProblem(message) || needsAction({ reason, message }));
  if (hasCause || reason === "Unschedulable") return { reason, message: `Batch ${metadata.name}: ${message}` };
  return { reason, message: `Batch ${metadata.name} is waiting for Runtime ${spec.runtime} (${reason})` };
}

function itemsOf(
  context: JobContext,
  { items, itemsFrom, allowEmpty }: BatchWork,
): { ok: true; items?: Items } | NotBuilt {
  if (itemsFrom !== undefined) {
    const found = resolveReference(itemsFrom, "batch.itemsFrom", context.jobs, jobValuesOf(context));
    if ("ok" in found) return found;
    if (found[0] !== undefined)
      return { ok: true, items: { artifact: found[0].ref, ...(allowEmpty && { allowEmpty }) } };
    return { ok: false, reason: "ArtifactMissing", message: "batch.itemsFrom names an input that was not set" };
  }

  if (items === undefined) return { ok: true };

  const text = evaluateTemplate(items, jobValuesOf(context));
  if (!text.ok) return { ok: false, message: `batch.items: ${text.message}` };

  const list = listOfText(text.value);
  if ("problem" in list) return { ok: false, message: `batch.items ${list.problem}` };

  const { lines, format } = list;
  if (lines === "" && !allowEmpty)
    return { ok: false, message: "batch.items is empty; to accept that, set batch.allow-empty to true" };
  // The last newline is removed, so that a list within the size limit stays within it.
  return { ok: true, items: { inline: lines.slice(0, -1), ...(format === "JSON" && { format }) } };
}

function buildBatch(
  context: JobContext,
  work: BatchWork,
  { attempt = 1, batchName = "" }: JobFields,
): BuiltChild<Batch> {
  const values = jobValuesOf(context);
  const runtime = runtimeName(work.runsOn, values);
  if (!runtime.ok) return { ok: false, message: `runs-on: ${runtime.message}` };

  const resolvedResources = batchResources(context, work, runtime.value);
  if (!resolvedResources.ok) return resolvedResources;

  const list = itemsOf(context, work);
  if (!list.ok) return list;

  const { items } = list;
  const env = envOf(context);
  const environment = env.ok ? scriptVariables({ text: "", variables: [] }, values, env.env) : env;
  if (!environment.ok) return environment;

  const found = context.runtimeOf(runtime.value);
  const rulesVersion = rulesVersionOf(context.root ?? context.run);
  const language = languageOf(work.run, found && runtimeLanguage(found.spec, { rulesVersion }));
  if (language === undefined) {
    return { ok: false, message: `Runtime ${runtime.value} does not exist`, waitsForRuntime: true };
  }

  const mismatch = checkSourceStore(context, found && { name: runtime.value, spec: found.spec });
  if (mismatch !== undefined) return { ok: false, ...mismatch };

  const artifactInputs = sourceInputs(context);
  const install = installOf(context.plan, context.job);
  const compiled = compileScript({ text: work.run, expressions: [] }, language, "batch.run", {
    pipefail: work.pipefail,
  });
  if (!compiled.ok) return { ok: false, message: formatErrors(compiled.errors) };

  const script = compiled.script.source;
  const canImportSource = language === "python" && artifactInputs.length > 0;
  const embedded = embeddedValues(environment.variables, () => [values, ...inputSources(context)]);
  const variables = [...environment.variables, ...embedded];
  const owner = context.run;
  const identity = { owner, job: context.job.id, jobAttempt: attempt, runtime: runtime.value };
  const batch = {
    metadata: {
      ...childMeta(batchName, "workflow-job", identity),
      annotations: { ...shareAnnotations(owner), ...attemptAnnotation(owner), ...retentionAnnotation(found) },
    },
    spec: {
      ...work.settings,
      ...(resolvedResources.resources && { resources: resolvedResources.resources }),
      runtime: runtime.value,
      source: { inline: canImportSource ? withWorkingDirectoryInPath(script) : script },
      ...(artifactInputs.length > 0 && { artifactInputs }),
      ...(install && { install }),
      ...(items && { items }),
      ...(variables.length > 0 && { env: variables }),
    },
  };
  return { ok: true, child: batch };
}

function endOfBatch(batch: Batch, job: JobFields, isStopping: boolean): ChildResult | undefined {
  const { metadata, spec, status } = batch;
  if (status === undefined || !hasBatchEnded(status.phase)) return undefined;

  const { phase, reason = "", message = "", attempt = 1, succeeded = 0, failed = 0, ledger } = status;
  // After a Retry of the failed items, the Batch shows its previous result until its next attempt begins.
  const canContinue = phase !== "Succeeded" && !spec.cancel && !isStopping;
  const continued = job.opened?.batch;
  if (canContinue && continued?.name === metadata.name && attempt < continued.attempt) return undefined;

  const stamp = batchFilesStamp(batch);
  const artifacts =
    ledger?.artifacts && Object.fromEntries(ledger.artifacts.map((ref) => [ref.name, { ...ref, ...stamp }]));
  const outputs: Record<(typeof batchOutputs)[number], string> = {
    batch: metadata.name,
    succeeded: String(succeeded),
    failed: String(failed),
  };
  const hasResults = !status.conditions?.some(({ type, status }) => type === "ResultsKept" && status === "False");
  const command = `krt batch results ${metadata.name} --failed -n ${metadata.namespace}`;
  const advice = failed > 0 && hasResults ? `; see \`${command}\`` : "";
  return {
    succeeded: phase === "Succeeded",
    noRetry: spec.cancel === true,
    reason,
    message: message + advice,
    outputs,
    ...(artifacts && { artifacts }),
  };
}
