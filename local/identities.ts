import type { UserInfo } from "#apiserver/index.ts";

/** The identity of any token holder, who is the cluster administrator. */
export const tokenUser: UserInfo = { username: "krt-local", groups: ["system:masters", "system:authenticated"] };

/**
 * The controller's identity, with the same name as in the Helm chart, so that its child Runs prove workspace ownership
 * as they do on Kubernetes.
 */
export const controllerUser: UserInfo = {
  username: "system:serviceaccount:kruntimes:kruntimes-controller",
  groups: ["system:serviceaccounts", "system:serviceaccounts:kruntimes", "system:authenticated"],
};

/** The identity of components that run in the API server's process and have no dedicated user. */
export const systemUser: UserInfo = { username: "system:kruntimes-local", groups: ["system:masters"] };
