import type { WorkflowSpec } from "./model.ts";

/**
 * A called workflow has the `github` and `vars` of its caller. Here they are inputs, so the caller declares them too and hands them on.
 *
 * @param called the Workflows that its jobs use, by name
 */
export function handingOn(spec: WorkflowSpec, called: ReadonlyMap<string | undefined, WorkflowSpec>): WorkflowSpec {
  const inputs = { ...spec.inputs };
  const jobs = { ...spec.jobs };
  for (const [id, job] of Object.entries(jobs)) {
    for (const [name, input] of Object.entries(called.get(job.uses)?.inputs ?? {})) {
      if (!/^(github|vars)_/.test(name) || job.with?.[name] !== undefined) continue;
      inputs[name] ??= input;
      jobs[id] = { ...job, with: { ...jobs[id]?.with, [name]: `\${{ inputs.${name} }}` } };
    }
  }
  return { ...spec, inputs, jobs };
}
