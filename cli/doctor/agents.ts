import { labels } from "#api/labels.ts";
import { isAgentTooOld, oldestAgent } from "#api/runtimes/agent-version.ts";
import { pods } from "#kube/builtin.ts";
import { listAll } from "#kube/client.ts";
import { type Check, failure } from "./finding.ts";

const advice = `Upgrade one release at a time, and wait until the old Pods are deleted. If you have already skipped ${oldestAgent.release}, delete this Pod.`;

/** Reports the Pods that an upgrade has left behind by skipping a release. Their agents can delete newer data. */
export const agents: Check = async ({ client, only }) => {
  const { items } = await listAll(client.of(pods), { namespace: only, labelSelector: labels.runtime });
  return items.filter(isAgentTooOld).map(({ metadata: { namespace, name } }) => {
    const text = `Pod ${namespace}/${name} is from a release before ${oldestAgent.release}, so it is too old to get work`;
    return failure(text, advice);
  });
};
