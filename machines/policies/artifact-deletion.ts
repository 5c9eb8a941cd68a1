import { annotations, group, version } from "#api/labels.ts";
import { type AdmissionPolicy, orEmpty, quoted } from "./admission-policy.ts";

const annotationOf = (object: string, key: string) =>
  `(has(${object}.metadata.annotations) && ${quoted(key)} in ${object}.metadata.annotations ? ${object}.metadata.annotations[${quoted(key)}] : '')`;

const changes = (key: string) => `${annotationOf("object", key)} != ${annotationOf("oldObject", key)}`;

const markOf = (object: string) => annotationOf(object, annotations.artifactsDeleted);
const keepsMark = `${markOf("object")} == ${markOf("oldObject")}`;

/** The other two annotations decide when artifacts expire, and which attempts a deletion covers. */
const protectedKeys = [annotations.artifactsDeleted, annotations.retentionSeconds, annotations.runAttempt];

/** These annotations make the sweep remove data, so permission to change a run's metadata is not enough to set them. */
export const artifactDeletionPolicy: AdmissionPolicy = {
  name: "artifact-deletion",
  description: "Only a user who can delete a run can delete its artifacts, and only after the run has finished.",
  rules: [
    {
      apiGroups: [group],
      apiVersions: [version],
      operations: ["UPDATE"],
      resources: ["runs", "workflowruns", "batches"],
    },
  ],
  matchConditions: [{ name: "changes-the-mark", expression: protectedKeys.map(changes).join(" || ") }],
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
      expression: `${keepsMark} || (has(oldObject.status) && has(oldObject.status.completionTime) && ${markOf("object")} == oldObject.status.completionTime)`,
      messageExpression: quoted(
        `the annotation ${annotations.artifactsDeleted} must be the status.completionTime of a finished run, and cannot be removed; use krt artifact delete`,
      ),
      reason: "Forbidden",
    },
    {
      expression: `${keepsMark} || !${orEmpty("oldObject.metadata.ownerReferences", "[]")}.exists(o, has(o.controller) && o.controller && o.kind == 'WorkflowRun')`,
      messageExpression: "'this object is part of a WorkflowRun; delete the artifacts of that run instead'",
      reason: "Forbidden",
    },
  ],
  auditAnnotations: [],
};
