import type { UserInfo } from "#apiserver/index.ts";

/** Everybody who holds the token: the administrator of the cluster. */
export const tokenUser: UserInfo = { username: "krt-local", groups: ["system:masters", "system:authenticated"] };

/** The controller, under the name that the chart gives it: its child Runs prove their workspace as they do in a cluster. */
export const controllerUser: UserInfo = {
  username: "system:serviceaccount:kruntimes:kruntimes-controller",
  groups: ["system:serviceaccounts", "system:serviceaccounts:kruntimes", "system:authenticated"],
};

/** The identity of components that run in the API server's process and have no dedicated user. */
export const systemUser: UserInfo = { username: "system:kruntimes-local", groups: ["system:masters"] };
