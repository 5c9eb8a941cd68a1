import { Type } from "@sinclair/typebox";
import { objectKey } from "#api/meta.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { Closed, type Infer, Text } from "#api/schema/contract.ts";
import { Enum } from "#api/schema/kind.ts";
import type { Client } from "#kube/resource.ts";
import { failure, isAlreadyExists, isOverQuota, isTransient, StatusError } from "#kube/transport.ts";
import type { Clock, Random } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { type Delivery, decideDelivery } from "./delivery.ts";

export const DeliveryResult = Closed({
  result: Enum(["Started", "Duplicate", "Skipped"], { description: "What the delivery did." }),
  workflowRun: Type.Optional(Text("The name of the WorkflowRun. Absent if the delivery was skipped.")),
  message: Type.Optional(Text("Why the delivery started no run.")),
});
export type DeliveryResult = Infer<typeof DeliveryResult>;

interface DeliverDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly random: Random;
  /** Called with the namespace and the name of a run before it is created. Throws to reject the delivery. */
  readonly admitRun: (run: string) => void;
}

/**
 * Starts the run of a delivery, and resolves when it is stored. The run's name follows from the delivery's key, so the
 * API server rejects a duplicate, whichever replica receives it.
 *
 * @throws StatusError
 */
export async function deliver(
  delivery: Delivery,
  { client, clock, random, admitRun }: DeliverDeps,
): Promise<DeliveryResult> {
  const ref = { namespace: delivery.namespace, name: delivery.workflow };
  const workflow = await client.of(workflows).get(ref).catch(rethrowForSender);
  const decision = decideDelivery(workflow, delivery, clock.now(), random.uuid());
  if (decision.kind === "skip") return { result: "Skipped", message: decision.message };

  const { run } = decision;
  const workflowRun = run.metadata.name;
  admitRun(objectKey(delivery.namespace, workflowRun));
  try {
    await client.of(workflowRuns).create(run);
    return { result: "Started", workflowRun };
  } catch (error) {
    if (!isAlreadyExists(error)) rethrowForSender(error);
    return { result: "Duplicate", workflowRun, message: "an earlier delivery with the same key started this run" };
  }
}

/** Senders such as Alertmanager repeat a request only after a 5xx. */
function rethrowForSender(error: unknown): never {
  if (!isTransient(error) && !isOverQuota(error)) throw error;

  const message = `the run may not have started: ${errorMessage(error)}; send the delivery again`;
  throw new StatusError(failure(503, "ServiceUnavailable", message), 1000, { cause: error });
}
