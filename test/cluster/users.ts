/** Users with exactly the permissions that a test grants them. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { inject } from "vitest";
import { apply, kubectl } from "./support.ts";

export const onRuns = (...verbs: string[]) => ({ apiGroups: ["kruntimes.io"], resources: ["runs"], verbs });
export const inSessions = {
  apiGroups: ["sessions.kruntimes.io"],
  resources: ["runs/session"],
  verbs: ["get", "create"],
};
export const readAll = { apiGroups: ["*"], resources: ["*"], verbs: ["get", "list", "watch"] };

/**
 * Grants the rules to a ServiceAccount and a user with this name.
 * @returns a token for the ServiceAccount
 */
export async function tokenWith(namespace: string, name: string, rules: readonly object[]): Promise<string> {
  const apiGroup = "rbac.authorization.k8s.io";
  const metadata = { namespace, name };
  const subjects = [
    { kind: "ServiceAccount", ...metadata },
    { apiGroup, kind: "User", name },
  ];
  const objects = [
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    { apiVersion: `${apiGroup}/v1`, kind: "Role", metadata, rules },
    {
      apiVersion: `${apiGroup}/v1`,
      kind: "RoleBinding",
      metadata,
      subjects,
      roleRef: { apiGroup, kind: "Role", name },
    },
  ];
  await apply(objects);
  return (await kubectl(["create", "token", name, "-n", namespace])).trim();
}

/**
 * Issues a client certificate for a user. It uses the CA of this machine's cluster, or the Kubernetes certificates API
 * on an external cluster.
 */
export async function certificate(directory: string, user: string): Promise<{ cert: string; key: string }> {
  const openssl = (...args: string[]) => execFileSync("openssl", args, { stdio: ["ignore", "pipe", "ignore"] });
  const key = join(directory, "user.key");
  const request = join(directory, "user.csr");
  openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key);
  openssl("req", "-new", "-key", key, "-subj", `/CN=${user}`, "-out", request);
  const ca = join(dirname(inject("kubeconfig")), "pki/ca");
  const cert = existsSync(`${ca}.key`)
    ? openssl("x509", "-req", "-in", request, "-CA", `${ca}.crt`, "-CAkey", `${ca}.key`, "-days", "1")
    : Buffer.from(await requested(user, await readFile(request)), "base64");
  return { cert: cert.toString("base64"), key: (await readFile(key)).toString("base64") };
}

async function requested(user: string, request: Buffer): Promise<string> {
  const signerName = "kubernetes.io/kube-apiserver-client";
  const csr = {
    apiVersion: "certificates.k8s.io/v1",
    kind: "CertificateSigningRequest",
    metadata: { name: user },
    spec: { request: request.toString("base64"), signerName, usages: ["client auth"], expirationSeconds: 3600 },
  };
  await apply([csr]);
  await kubectl(["certificate", "approve", user]);
  await kubectl(["wait", "csr", user, "--for=jsonpath={.status.certificate}", "--timeout=30s"]);
  const cert = await kubectl(["get", "csr", user, "-o", "jsonpath={.status.certificate}"]);
  await kubectl(["delete", "csr", user]);
  return cert;
}
