/** Converts a webhook request into the WorkflowRun that it starts. This module is pure. */
import { isUtf8 } from "node:buffer";
import { hash } from "node:crypto";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { deliveredRunName, labelValue } from "#api/names.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { isTextDeeper } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { timestamp } from "#util/time.ts";
import { type FieldError, formatErrors } from "#workflows/field-error.ts";
import { compileInputs } from "#workflows/inputs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { multilineRanges, senderParts } from "#workflows/sender-text.ts";
import { untrustedInputs } from "#workflows/webhook-text.ts";
import { compileWebhook, evaluateWebhook, type WebhookPlan } from "#workflows/webhook-trigger.ts";

/** An authenticated request. */
export interface Delivery {
  readonly namespace: string;
  readonly workflow: string;
  readonly authentication: "token" | "signature";
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
}

const maxBodyDepth = 64;
const maxBodyValues = 20_000;

/** The author of a Workflow must not be able to copy the sender's credentials into an input. */
const credentialHeader = /auth|cookie|token|secret|password|signature|jwt|oidc|api-?key|^sec-websocket/;

/**
 * Returns undefined if the trigger's condition is false.
 * @throws StatusError 4xx with the reason why the delivery starts no run
 */
export function buildDeliveredRun(workflow: Workflow, delivery: Delivery, now: number): New<WorkflowRun> | undefined {
  const { namespace, workflow: name, authentication } = delivery;
  const plan = planOf(workflow);
  const headers = Object.fromEntries(
    Object.entries(delivery.headers).flatMap(([header, value]) =>
      value === undefined || credentialHeader.test(header) ? [] : [[header, String(value)]],
    ),
  );
  const request = { body: parseBody(delivery.body), headers };
  const decision = evaluateWebhook(plan, request);
  if (decision.kind === "skip") return undefined;
  if (decision.kind === "reject") throw new StatusError(failure(422, "Invalid", clip(decision.message, 2048)));
  const requestKey = authentication === "token" ? headers["idempotency-key"] : undefined;
  const key = decision.key.length > 0 ? decision.key : (requestKey ?? hash("sha256", delivery.body));
  const sent = senderParts(plan, request);
  const untrusted = untrustedInputs(plan, decision.inputs, sent);
  const ranges = multilineRanges(sent, decision.inputs);
  const record = {
    authentication,
    sender: headers["user-agent"]?.slice(0, 128),
    event: headers["x-github-event"]?.slice(0, 128),
    id: (headers["x-github-delivery"] ?? requestKey)?.slice(0, 128),
  };
  return {
    metadata: {
      name: deliveredRunName(name, key),
      namespace,
      labels: { [labels.workflow]: labelValue(name), [labels.trigger]: "webhook" },
      annotations: {
        [annotations.delivery]: JSON.stringify(record),
        ...(untrusted.length > 0 && { [annotations.untrustedInputs]: untrusted.join(",") }),
        ...(ranges.length > 0 && { [annotations.senderText]: ranges.join(",") }),
        [annotations.keepUntil]: timestamp(now + plan.duplicateWindowMs),
      },
    },
    spec: { workflowRef: { name }, inputs: decision.inputs },
  };
}

function planOf({ metadata: { name }, spec }: Workflow): WebhookPlan {
  const errors: FieldError[] = [];
  const { webhook, inputs } = plainTriggers(spec, "spec", errors);
  const plan = webhook && compileWebhook(webhook, compileInputs(inputs, "spec.inputs").inputs, "spec", errors);
  if (errors.length > 0)
    throw new StatusError(failure(422, "Invalid", `Workflow "${name}" is invalid: ${formatErrors(errors, 3)}`));
  if (plan !== undefined) return plan;
  throw new StatusError(failure(404, "NotFound", `Workflow "${name}" does not accept webhooks; add on.webhook to it`));
}

function parseBody(bytes: Buffer): unknown {
  const reject = (problem: string) => new StatusError(failure(400, "BadRequest", `the request body ${problem}`));
  if (!isUtf8(bytes)) throw reject("is not UTF-8");
  const text = new TextDecoder().decode(bytes);
  if (isTextDeeper(text, maxBodyDepth)) throw reject(`is nested more than ${maxBodyDepth} levels deep`);
  let values = 0;
  try {
    return JSON.parse(text, (_, value: unknown, context?: { readonly source?: string }) => {
      if (++values > maxBodyValues) throw reject(`has more than ${maxBodyValues} values`);
      // Rounding a 64-bit ID would give different events the same key.
      return typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER ? context?.source : value;
    });
  } catch (error) {
    throw error instanceof SyntaxError
      ? reject("is not JSON; check its syntax, and that the sender does not encode it as a form")
      : error;
  }
}
