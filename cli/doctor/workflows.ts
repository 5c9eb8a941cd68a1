/** Compiles the stored definitions in krt, so that a new krt shows what an upgrade of the cluster would reject. */

import { loadDialects } from "#add-ons/index.ts";
import { formatFieldError } from "#api/kubernetes/field-error.ts";
import { type KubeObject, keyOf, objectKey } from "#api/meta.ts";
import { actions, workflows } from "#api/resources.ts";
import { listAll } from "#kube/client.ts";
import { type Compiled, compileAction, compileWorkflow } from "#workflows/compile/workflow.ts";
import type { CompileOptions } from "#workflows/plan.ts";
import { runtimeLanguage } from "#workflows/script/language.ts";
import { type Check, type Finding, failure, orOk } from "./finding.ts";
import { allRuntimes } from "./work.ts";

const byKey = <T extends KubeObject>(objects: readonly T[]) => new Map(objects.map((each) => [keyOf(each), each]));

export const storedWorkflows: Check = async (context) => {
  await loadDialects();

  const { client, only: namespace, version } = context;
  const workflowsByKey = byKey((await listAll(client.of(workflows), { namespace })).items);
  const actionsByKey = byKey((await listAll(client.of(actions), { namespace })).items);
  const runtimesByKey = byKey(await allRuntimes(context));

  /** These are the options with which the controller compiles a new run. */
  const optionsIn = (namespace: string | undefined): CompileOptions => ({
    path: "spec",
    templates: {
      workflow: (name) => workflowsByKey.get(objectKey(namespace, name))?.spec,
      action: (name) => actionsByKey.get(objectKey(namespace, name))?.spec,
    },
    languageOf(name) {
      const runtime = runtimesByKey.get(objectKey(namespace, name));
      return runtime && runtimeLanguage(runtime.spec);
    },
  });

  function rejection(kind: string, key: string, compiled: Compiled<unknown>): Finding[] {
    if (compiled.ok) return [];

    // A finding is one line, so it omits the excerpt of a script that can follow an error.
    const errors = compiled.errors.map((error) => formatFieldError(error).split("\n")[0]);
    const text = `kruntimes ${version} rejects ${kind} ${key}: ${errors.join(" ")}`;
    return [failure(text, `Fix the ${kind} and deploy it again.`)];
  }

  const findings = [
    ...[...actionsByKey].flatMap(([key, { spec }]) => rejection("Action", key, compileAction(spec))),
    ...[...workflowsByKey].flatMap(([key, { metadata, spec }]) =>
      rejection("Workflow", key, compileWorkflow(spec, optionsIn(metadata.namespace))),
    ),
  ];
  return orOk(findings, `kruntimes ${version} accepts all stored Workflows and Actions`);
};
