/** Checks for the components that the Helm chart installs, and for the underlying cluster. */
import { X509Certificate } from "node:crypto";
import { labels } from "#api/labels.ts";
import type { Condition, ObjectMeta } from "#api/meta.ts";
import { findCondition } from "#api/status/conditions.ts";
import { leases, type PodTemplateSpec, secrets } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { parseTime } from "#util/time.ts";
import { type Check, type CheckContext, type Finding, failure, list, ok, orOk, read, warning } from "./finding.ts";
import { adviceFor } from "./known-errors.ts";

interface Deployment {
  readonly spec: { readonly replicas: number; readonly template: PodTemplateSpec };
  readonly status: { readonly readyReplicas?: number };
}

export const deployments = (context: CheckContext): Promise<(Deployment & { metadata: ObjectMeta })[]> =>
  list<Deployment>(context, "/apis/apps/v1/deployments", `${labels.partOf}=kruntimes`);

export const versions: Check = async (context) => {
  const { gitVersion, minor } = await read<{ gitVersion: string; minor: string }>(context, "/version");
  if (Number.parseInt(minor, 10) < 32)
    return [failure(`Kubernetes ${gitVersion} is too old`, "Upgrade the cluster to Kubernetes 1.32 or newer.")];

  const installed = new Set(
    (await deployments(context)).flatMap(({ metadata }) => metadata.labels?.["app.kubernetes.io/version"] ?? []),
  );
  const text = `Kubernetes ${gitVersion}, kruntimes ${[...installed].join(" and ") || "none"}, krt ${context.version}`;
  return [
    [...installed].every((one) => one === context.version)
      ? ok(text)
      : warning(text, "Upgrade whichever is older. If you are preparing an upgrade, this is expected."),
  ];
};

export const components: Check = async (context) => {
  const installed = await deployments(context);
  const names = installed.map(({ metadata }) => metadata.labels?.[labels.component] ?? metadata.name);
  const missing = ["scheduler", "controller", "webhook"].filter((name) => !names.includes(name));
  const findings = missing.map((name) =>
    failure(`the ${name} is not installed`, "Install kruntimes: scripts/install.sh REGISTRY --namespace NAME."),
  );
  for (const [
    index,
    {
      metadata: { namespace, name },
      spec,
      status: { readyReplicas = 0 },
    },
  ] of installed.entries()) {
    const text = `${readyReplicas} of ${spec.replicas} replicas of the ${names[index]} are ready`;
    const advice =
      spec.replicas === 0
        ? `kubectl -n ${namespace} scale deployment ${name} --replicas=2`
        : `kubectl -n ${namespace} describe pods ${name}-`;
    if (readyReplicas < Math.max(1, spec.replicas))
      findings.push((readyReplicas === 0 ? failure : warning)(text, advice));
  }

  return orOk(findings, `${names.join(", ")} are ready`);
};

export const apiServices: Check = (context) =>
  Promise.all(
    ["logs", "sessions", "functions", "uploads", "results", "artifacts"].map(async (group) => {
      const name = `v1alpha1.${group}.kruntimes.io`;
      const found = await ignoreNotFound(
        read<{ status: { conditions?: Condition[] } }>(context, `/apis/apiregistration.k8s.io/v1/apiservices/${name}`),
      );
      if (found === undefined)
        return warning(
          `${name} is not registered, so krt cannot access ${group}`,
          `Upgrade the Helm release to version ${context.version}, with runExtensionAPI.enabled=true (the default).`,
        );

      const { status, reason, message } = findCondition(found.status.conditions, "Available") ?? {};
      if (status === "True") return ok(`${name} is available`);
      return failure(
        `${name}: ${reason}: ${message}`,
        adviceFor(message) ??
          "Check that run-extension-api is ready and that the API server can reach its Pods on port 8443. Namespaces cannot be deleted until this is fixed.",
      );
    }),
  );

/** Matches the point at which the components start logging their own warnings. */
const warningDays = 30;

export const certificates: Check = async (context) => {
  const findings: Finding[] = [];
  for (const {
    metadata: { namespace },
    spec,
  } of await deployments(context)) {
    const name = spec.template.spec.volumes?.find((volume) => volume.name === "tls")?.secret?.secretName;
    if (name === undefined) continue;

    const pem = (await ignoreNotFound(context.client.of(secrets).get({ namespace, name })))?.data?.["tls.crt"];
    findings.push(
      ...certificateFindings(`Secret ${namespace}/${name}`, Buffer.from(pem ?? "", "base64"), context.clock.now()),
    );
  }

  return orOk(findings, `no certificate expires within ${warningDays} days`);
};

export function certificateFindings(subject: string, pem: Buffer, now: number): Finding[] {
  const advice = "Renew the certificate. If the Helm chart generated it, delete the Secret and run helm upgrade.";
  try {
    const end = new X509Certificate(pem).validToDate;
    const days = (end.getTime() - now) / 86_400_000;
    if (days > warningDays) return [];
    return [
      days > 0
        ? warning(`${subject} expires at ${end.toISOString()}`, advice)
        : failure(`${subject} expired at ${end.toISOString()}`, advice),
    ];
  } catch {
    return [failure(`${subject} does not contain a certificate`, advice)];
  }
}

/** A kubelet writes its current time to its Lease every 10 s. */
export const clocks: Check = async ({ client, clock }) => {
  const { items } = await client.of(leases).list({ namespace: "kube-node-lease" });
  const findings = items.flatMap(({ metadata: { name }, spec }) => {
    const ahead = Math.round(((parseTime(spec?.renewTime ?? undefined) ?? clock.now()) - clock.now()) / 1000);
    if (ahead <= 5 && ahead >= -20) return [];

    const skewDescription =
      ahead > 0
        ? `${ahead} s ahead of this machine's clock`
        : `${-ahead} s behind this machine's clock, or the node is down`;
    return [
      warning(
        `the clock of node ${name} is ${skewDescription}`,
        "Timeouts and logs depend on the node clocks. Check NTP on the node and on this machine.",
      ),
    ];
  });
  return orOk(findings, "the node clocks match this machine's clock");
};
