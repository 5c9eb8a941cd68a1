/** Users with exactly the rights that a test gives them. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { inject } from "vitest";
import { apply, kubectl } from "./support.ts";

export const onRuns = (...verbs: string[]) => ({ apiGroups: ["kruntimes.io"], resources: ["runs"], verbs });
export const inSessions = { apiGroups: ["sessions.kruntimes.io"], resources: ["runs/session"], verbs: ["get"] };
export const readAll = { apiGroups: ["*"], resources: ["*"], verbs: ["get", "list", "watch"] };

/** Gives the rules to a ServiceAccount and a user of that name. @returns a token of the first */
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

/** A client certificate of the cluster for a user: of our own cluster's authority, elsewhere by the way that Kubernetes has for it. */
export async function certificate(directory: string, user: string): Promise<{ cert: string; key: string }> {
  const openssl = (...args: string[]) => execFileSync("openssl", args, { stdio: ["ignore", "pipe", "ignore"] });
  const key = join(directory, "user.key");
  const request = join(directory, "user.csr");
  openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key);
  openssl("req", "-new", "-key", key, "-subj", `/CN=${user}`, "-out", request);
  const authority = join(dirname(inject("kubeconfig")), "pki/ca");
  const cert = existsSync(`${authority}.key`)
    ? openssl("x509", "-req", "-in", request, "-CA", `${authority}.crt`, "-CAkey", `${authority}.key`, "-days", "1")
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
