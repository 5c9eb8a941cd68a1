import { annotations, group, version } from "#api/labels.ts";
import { type AdmissionPolicy, orEmpty, quoted } from "./admission-policy.ts";

const key = quoted(annotations.artifactsDeleted);

const markOf = (object: string) =>
  `(has(${object}.metadata.annotations) && ${key} in ${object}.metadata.annotations ? ${object}.metadata.annotations[${key}] : '')`;

/** The annotation makes the sweep remove data, so permission to change a run's metadata is not enough to set it. */
export const artifactDeletionPolicy: AdmissionPolicy = {
  name: "artifact-deletion",
  description: "Only a user who can delete a run can delete its artifacts, and only after the run has finished.",
  rules: [{ apiGroups: [group], apiVersions: [version], operations: ["UPDATE"], resources: ["runs", "workflowruns"] }],
  matchConditions: [{ name: "changes-the-mark", expression: `${markOf("object")} != ${markOf("oldObject")}` }],
  variables: [
    {
      name: "mayDelete",
      expression: `authorizer.group(${quoted(group)}).resource(request.resource.resource).namespace(request.namespace).name(request.name).check('delete').allowed()`,
    },
  ],
  validations: [
    {
      expression: "variables.mayDelete",
      messageExpression: "'deleting artifacts requires permission to delete ' + request.resource.resource",
      reason: "Forbidden",
    },
    {
      expression: `has(oldObject.status) && has(oldObject.status.completionTime) && ${markOf("object")} == oldObject.status.completionTime`,
      messageExpression: quoted(
        `the annotation ${annotations.artifactsDeleted} must be the status.completionTime of a finished run, and cannot be removed; use krt artifact delete`,
      ),
      reason: "Forbidden",
    },
    {
      expression: `!${orEmpty("oldObject.metadata.ownerReferences", "[]")}.exists(o, has(o.controller) && o.controller && o.kind == 'WorkflowRun')`,
      messageExpression: "'this object is part of a WorkflowRun; delete the artifacts of that run instead'",
      reason: "Forbidden",
    },
  ],
  auditAnnotations: [],
};
