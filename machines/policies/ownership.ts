import { annotations, group, labels, version } from "#api/labels.ts";
import { type AdmissionPolicy, changesOnly, orEmpty, quoted } from "./admission-policy.ts";

/** The owner references through which a kruntimes object controls another object. */
const controllersOf = (object: string, kind: string) =>
  `${orEmpty(`${object}.metadata.ownerReferences`, "[]")}` +
  `.filter(o, has(o.controller) && o.controller && o.kind == ${quoted(kind)} && o.apiVersion.startsWith(${quoted(`${group}/`)}))`;

/**
 * The children of a WorkflowRun determine its outcome and have predictable names. This policy prevents other users from
 * creating an object that poses as the next step, job or called workflow.
 * @param mayOverride a CEL expression for whether the requester has the verb `override` on the object
 */
export function childrenPolicy(controller: string, mayOverride: string): AdmissionPolicy {
  const owners = (object: string) => `${controllersOf(object, "WorkflowRun")}.map(o, o.uid)`;
  return {
    name: "workflowruns-children",
    description: "Only the kruntimes controller can create objects whose controller owner is a WorkflowRun.",
    rules: [
      {
        apiGroups: [group],
        apiVersions: [version],
        operations: ["CREATE", "UPDATE"],
        resources: ["runs", "persistentworkspaces", "workflowruns", "batches"],
      },
    ],
    matchConditions: [
      { name: "not-the-controller", expression: `request.userInfo.username != ${quoted(controller)}` },
      { name: "has-a-workflowrun", expression: `size(${owners("object")}) > 0` },
      { name: "no-override", expression: `!${mayOverride}` },
    ],
    variables: [],
    validations: [
      {
        expression: `request.operation == 'UPDATE' && ${owners("object")}.all(uid, uid in ${owners("oldObject")})`,
        messageExpression:
          "request.userInfo.username + ' may not set a WorkflowRun as the controller of an object, because only the kruntimes controller may do that; remove the ownerReference, or set its controller field to false'",
        reason: "Forbidden",
      },
    ],
    auditAnnotations: [],
  };
}

/**
 * Routers send a Function's calls to every Run that it controls. This policy prevents other users from creating such a
 * Run.
 */
export function replicasPolicy(controller: string): AdmissionPolicy {
  return {
    ...ownedRunsPolicy(
      controller,
      "Function",
      "a replica of a Function; remove the ownerReference, or scale the Function",
    ),
    name: "functions-replicas",
  };
}

function ownedRunsPolicy(controller: string, kind: string, denial: string): Omit<AdmissionPolicy, "name"> {
  const owners = (object: string) => `${controllersOf(object, kind)}.map(o, o.uid)`;
  return {
    description: `Only the kruntimes controller can create Runs whose controller owner is a ${kind}.`,
    rules: [{ apiGroups: [group], apiVersions: [version], operations: ["CREATE", "UPDATE"], resources: ["runs"] }],
    matchConditions: [
      { name: "not-the-controller", expression: `request.userInfo.username != ${quoted(controller)}` },
      { name: `has-a-${kind.toLowerCase()}`, expression: `size(${owners("object")}) > 0` },
    ],
    variables: [],
    validations: [
      {
        expression: `request.operation == 'UPDATE' && ${owners("object")}.all(uid, uid in ${owners("oldObject")})`,
        messageExpression: `'only the kruntimes controller may make a Run ${denial}'`,
        reason: "Forbidden",
      },
    ],
    auditAnnotations: [],
  };
}

/** The Runs of a Batch write its results. This policy prevents other users from creating such a Run. */
export function chunksPolicy(controller: string): AdmissionPolicy {
  return {
    ...ownedRunsPolicy(controller, "Batch", "a chunk of a Batch; remove the ownerReference"),
    name: "batches-chunks",
  };
}

/** RBAC would also let the controller delete the revisions of StatefulSets and DaemonSets. */
export function revisionsPolicy(controller: string): AdmissionPolicy {
  return {
    name: "controller-revisions",
    description: "The controller can only delete ControllerRevisions that belong to a Function.",
    rules: [{ apiGroups: ["apps"], apiVersions: ["v1"], operations: ["DELETE"], resources: ["controllerrevisions"] }],
    matchConditions: [{ name: "the-controller", expression: `request.userInfo.username == ${quoted(controller)}` }],
    variables: [],
    validations: [
      {
        expression: `size(${controllersOf("oldObject", "Function")}) == 1`,
        messageExpression: "'the controller may only delete ControllerRevisions that belong to a Function'",
        reason: "Forbidden",
      },
    ],
    auditAnnotations: [],
  };
}

const runtimeOf = (object: string) => controllersOf(object, "Runtime");

/**
 * The identity of a deleted Runtime, which the agent role owns until the Pods are deleted
 * (`controllers/runtime-pool/identity.ts`).
 */
const isLeftOver = [
  "has(oldObject.metadata.ownerReferences) && size(oldObject.metadata.ownerReferences) > 0",
  "oldObject.metadata.ownerReferences.all(o, o.kind == 'ClusterRole')",
  `has(oldObject.metadata.labels) && ${quoted(labels.runtime)} in oldObject.metadata.labels`,
  `oldObject.metadata.name == 'runtime-' + oldObject.metadata.labels[${quoted(labels.runtime)}]`,
].join(" && ");

/**
 * A generated object that has no owner, for example after a restore from a backup
 * (`controllers/runtime-pool/orphans.ts`).
 */
const isOrphan = [
  `size(${orEmpty("oldObject.metadata.ownerReferences", "[]")}) == 0`,
  `has(oldObject.metadata.labels) && ${quoted(labels.runtime)} in oldObject.metadata.labels`,
  `${quoted(labels.managedBy)} in oldObject.metadata.labels && oldObject.metadata.labels[${quoted(labels.managedBy)}] == 'kruntimes'`,
  `(oldObject.metadata.name + '-').startsWith('runtime-' + oldObject.metadata.labels[${quoted(labels.runtime)}] + '-')`,
].join(" && ");

/** Restricts the controller to objects that belong to Runtimes. RBAC cannot express this, and allows all namespaces. */
export function controllerPolicies(controller: string): readonly AdmissionPolicy[] {
  const matchConditions = [
    { name: "the-controller", expression: `request.userInfo.username == ${quoted(controller)}` },
  ];
  const identity = `'runtime-' + variables.owners[0].name`;
  const pooled = (map: string) =>
    `has(${map}) && ${quoted(labels.runtime)} in ${map} && ${map}[${quoted(labels.runtime)}] == variables.owners[0].name`;
  const isDeleted = "request.operation == 'DELETE'";
  const kind = "request.resource.resource";
  const same = (path: string) =>
    `has(object.${path}) == has(oldObject.${path}) && (!has(object.${path}) || object.${path} == oldObject.${path})`;
  const managed = [
    annotations.draining,
    annotations.cordoned,
    annotations.cordonedAt,
    annotations.savesWorkspaces,
    annotations.diskPressure,
    annotations.diskSpace,
    annotations.deletionCost,
    annotations.safeToEvict,
    annotations.doNotDisrupt,
  ];
  return [
    {
      name: "controller-objects",
      description:
        "The controller can only write ReplicaSets, ServiceAccounts, RoleBindings, NetworkPolicies and PodDisruptionBudgets that belong to a Runtime.",
      rules: [
        {
          apiGroups: ["apps"],
          apiVersions: ["v1"],
          operations: ["CREATE", "UPDATE", "DELETE"],
          resources: ["replicasets"],
        },
        {
          apiGroups: [""],
          apiVersions: ["v1"],
          operations: ["CREATE", "UPDATE", "DELETE"],
          resources: ["serviceaccounts"],
        },
        {
          apiGroups: ["networking.k8s.io"],
          apiVersions: ["v1"],
          operations: ["CREATE", "UPDATE", "DELETE"],
          resources: ["networkpolicies"],
        },
        {
          apiGroups: ["policy"],
          apiVersions: ["v1"],
          operations: ["CREATE", "UPDATE", "DELETE"],
          resources: ["poddisruptionbudgets"],
        },
        {
          apiGroups: ["rbac.authorization.k8s.io"],
          apiVersions: ["v1"],
          operations: ["CREATE", "UPDATE", "DELETE"],
          resources: ["rolebindings"],
        },
      ],
      matchConditions,
      variables: [
        { name: "item", expression: `${isDeleted} ? oldObject : object` },
        { name: "owners", expression: runtimeOf("variables.item") },
        { name: "orphan", expression: `request.operation != 'CREATE' && ${isOrphan}` },
        {
          name: "leftOver",
          expression: `request.operation != 'CREATE' && ${kind} != 'replicasets' && (variables.orphan || (${isLeftOver}))`,
        },
        { name: "released", expression: `${isDeleted} && (variables.leftOver || variables.orphan)` },
      ],
      validations: [
        {
          expression: `variables.released || (size(variables.owners) == 1 && (request.operation != 'UPDATE' || variables.leftOver || ${runtimeOf("oldObject")}.exists(o, o.uid == variables.owners[0].uid)))`,
          messageExpression: `'the controller may only write ' + ${kind} + ' that belong to a Runtime'`,
          reason: "Forbidden",
        },
        {
          expression: `${kind} == 'replicasets' || variables.released || (size(variables.owners) == 1 && variables.item.metadata.name == ${identity})`,
          messageExpression: `'the controller may only write ' + ${kind} + ' that are named after their Runtime'`,
          reason: "Forbidden",
        },
        {
          expression: `${kind} != 'replicasets' || ${isDeleted} || (size(variables.owners) == 1 && has(object.spec.template.spec.serviceAccountName) && object.spec.template.spec.serviceAccountName == ${identity} && ${pooled("object.spec.template.metadata.labels")})`,
          messageExpression: "'the Pods of a Runtime must have the ServiceAccount and the label of that Runtime'",
          reason: "Forbidden",
        },
        {
          expression: `${kind} != 'networkpolicies' || ${isDeleted} || (size(variables.owners) == 1 && ${pooled("object.spec.podSelector.matchLabels")})`,
          messageExpression: "'the controller may only write NetworkPolicies that select the Pods of a Runtime'",
          reason: "Forbidden",
        },
        {
          expression: `${kind} != 'poddisruptionbudgets' || ${isDeleted} || (size(variables.owners) == 1 && has(object.spec.selector) && ${pooled("object.spec.selector.matchLabels")})`,
          messageExpression: "'the controller may only write PodDisruptionBudgets that select the Pods of a Runtime'",
          reason: "Forbidden",
        },
        {
          expression: `${kind} != 'rolebindings' || ${isDeleted} || (has(object.subjects) && size(object.subjects) == 1 && object.subjects[0].kind == 'ServiceAccount' && object.subjects[0].name == object.metadata.name && object.subjects[0].namespace == request.namespace)`,
          messageExpression: "'the controller may only bind the ServiceAccount of a Runtime'",
          reason: "Forbidden",
        },
      ],
      auditAnnotations: [],
    },
    {
      name: "controller-pods",
      description: "The controller can only change the marks for draining and eviction, and only on Runtime Pods.",
      rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["UPDATE"], resources: ["pods"] }],
      matchConditions,
      variables: [],
      validations: [
        {
          expression: `has(oldObject.metadata.labels) && ${quoted(labels.runtime)} in oldObject.metadata.labels`,
          messageExpression: "'the controller may only annotate Runtime Pods'",
          reason: "Forbidden",
        },
        {
          expression: [
            ...["spec", "metadata.ownerReferences", "metadata.finalizers"].map(same),
            ...changesOnly("annotations", managed),
            ...changesOnly("labels", [labels.evictable]),
          ].join(" && "),
          messageExpression: quoted(
            `the controller may change only the annotations ${managed.join(", ")} and the label ${labels.evictable}`,
          ),
          reason: "Forbidden",
        },
      ],
      auditAnnotations: [],
    },
  ];
}

/** @param isAgent CEL: whether the requester is an agent */
export function agentLeasePolicy(isAgent: string): AdmissionPolicy {
  return {
    name: "leases-agents",
    description:
      "An agent can only write two Leases: the Lease that the agents of its Runtime share, and the Lease of its Pod.",
    rules: [
      {
        apiGroups: ["coordination.k8s.io"],
        apiVersions: ["v1"],
        operations: ["CREATE", "UPDATE"],
        resources: ["leases"],
      },
    ],
    matchConditions: [
      // Nodes renew Leases constantly, so the authorization check comes last.
      { name: "an-agent", expression: `request.userInfo.username.contains(':runtime-') && ${isAgent}` },
    ],
    variables: [],
    validations: [
      {
        expression:
          "request.userInfo.username + '-sweep' == 'system:serviceaccount:' + request.namespace + ':' + object.metadata.name" +
          " || request.userInfo.extra['authentication.kubernetes.io/pod-name'] == [object.metadata.name]",
        messageExpression:
          "'an agent may only write the Lease of its Runtime and the Lease of its Pod, not ' + object.metadata.name",
        reason: "Forbidden",
      },
    ],
    auditAnnotations: [],
  };
}
