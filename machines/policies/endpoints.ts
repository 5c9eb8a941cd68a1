/** Admission policies for the objects from which kruntimes reads an address, a certificate or a key. */
import { gatewayAddress } from "#api/gateway/api.ts";
import { annotations } from "#api/labels.ts";
import { type AdmissionPolicy, isAgentOf, orEmpty, quoted, type ResourceRule } from "./admission-policy.ts";

/** The Helm release: its namespace, and the prefix of its objects' names. */
export interface Release {
  readonly namespace: string;
  readonly name: string;
}

/**
 * Exempts users who could turn the policy off anyway, such as the user who installs the chart or restores a backup. A
 * custom verb on Leases or ConfigMaps would not work, because many roles have every verb on those resources.
 */
const isPolicyAdmin =
  "authorizer.group('admissionregistration.k8s.io').resource('validatingadmissionpolicies').check('patch').allowed()";

/** The policies never match DELETE, so garbage collection, namespace deletion and `helm uninstall` keep working. */
const writesOf = (apiGroup: string, resource: string, resourceNames?: readonly string[]): ResourceRule => ({
  apiGroups: [apiGroup],
  apiVersions: ["v1"],
  operations: ["CREATE", "UPDATE"],
  resources: [resource],
  ...(resourceNames && { resourceNames }),
});

const isUpdate = "request.operation == 'UPDATE'";

export function endpointPolicies(release: Release): readonly AdmissionPolicy[] {
  return [agentEndpointPolicy(), callerKeysPolicy(release), gatewayAddressPolicy(release)];
}

function agentEndpointPolicy(): AdmissionPolicy {
  const key = quoted(annotations.endpoint);
  const hasEndpoint = (object: string) =>
    `has(${object}.metadata.annotations) && ${key} in ${object}.metadata.annotations`;
  const holder = (object: string) =>
    `(has(${object}.spec) && has(${object}.spec.holderIdentity) ? ${object}.spec.holderIdentity : '')`;
  // Readers compare the holder with the UID of the Pod, so it is protected together with the endpoint.
  const isUnchanged = [
    isUpdate,
    hasEndpoint("oldObject"),
    `object.metadata.annotations[${key}] == oldObject.metadata.annotations[${key}]`,
    `${holder("object")} == ${holder("oldObject")}`,
  ].join(" && ");
  return {
    name: "leases-endpoints",
    description: "Only the agent of a Pod can publish an address and a certificate in that Pod's Lease.",
    rules: [writesOf("coordination.k8s.io", "leases")],
    matchConditions: [{ name: "has-an-endpoint", expression: hasEndpoint("object") }],
    variables: [{ name: "isPolicyAdmin", expression: isPolicyAdmin }],
    validations: [
      {
        expression: `(${isAgentOf("object.metadata.name", holder("object"))}) || (${isUnchanged}) || variables.isPolicyAdmin`,
        messageExpression: `'only the agent of Pod ' + object.metadata.name + ' may set the annotation ${annotations.endpoint} or the holder of its Lease'`,
        reason: "Forbidden",
      },
    ],
    auditAnnotations: [],
  };
}

/** Covers the gateway's ConfigMap even if the gateway is disabled, because agents always look for it. */
function callerKeysPolicy({ namespace, name }: Release): AdmissionPolicy {
  const data = orEmpty("object.data", "{}");
  const oldData = orEmpty("oldObject.data", "{}");
  const isOwner = `request.userInfo.username + '-keys' == 'system:serviceaccount:' + request.namespace + ':' + object.metadata.name`;
  return {
    name: "caller-keys",
    description:
      "Only the extension API server and the gateway can publish the keys with which they authenticate to agents.",
    rules: [writesOf("", "configmaps", [`${name}-run-extension-api-keys`, `${name}-gateway-keys`])],
    matchConditions: [{ name: "release-namespace", expression: `request.namespace == ${quoted(namespace)}` }],
    variables: [{ name: "isPolicyAdmin", expression: isPolicyAdmin }],
    validations: [
      {
        // Removing an entry is harmless: its replica publishes it again.
        expression: `${isOwner} || ${data}.all(k, ${isUpdate} && k in ${oldData} && ${data}[k] == ${oldData}[k]) || variables.isPolicyAdmin`,
        messageExpression:
          "'only the component that owns ConfigMap ' + object.metadata.name + ' may add or change keys in it'",
        reason: "Forbidden",
      },
    ],
    auditAnnotations: [],
  };
}

/** Clients send their tokens to this address. They look for it even if the gateway is disabled. */
function gatewayAddressPolicy({ namespace, name }: Release): AdmissionPolicy {
  const isGateway = `request.userInfo.username == ${quoted(`system:serviceaccount:${namespace}:${name}-gateway`)}`;
  const isUnchanged = `${isUpdate} && ${orEmpty("object.data", "{}")} == ${orEmpty("oldObject.data", "{}")}`;
  return {
    name: "gateway-address",
    description: "Only the installer and the gateway can publish the gateway's address and CA.",
    rules: [writesOf("", "configmaps", [gatewayAddress.name])],
    matchConditions: [
      { name: "public-namespace", expression: `request.namespace == ${quoted(gatewayAddress.namespace)}` },
    ],
    variables: [{ name: "isPolicyAdmin", expression: isPolicyAdmin }],
    validations: [
      {
        expression: `${isGateway} || (${isUnchanged}) || variables.isPolicyAdmin`,
        messageExpression:
          "request.userInfo.username + ' may not set the address or the CA of the gateway, because clients send their tokens to that address; change the chart values gateway.url and gateway.tls instead'",
        reason: "Forbidden",
      },
    ],
    auditAnnotations: [],
  };
}
