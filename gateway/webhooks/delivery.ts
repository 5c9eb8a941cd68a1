/** Converts a webhook request into the WorkflowRun that it starts. This module is pure. */
import { isUtf8 } from "node:buffer";
import { hash } from "node:crypto";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { deliveredRunName, labelValue } from "#api/names.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { isObject, isTextDeeper } from "#util/json.ts";
import { isRounded } from "#util/rounding.ts";
import { clip } from "#util/text.ts";
import { timestamp } from "#util/time.ts";
import { type FieldError, formatErrors } from "#workflows/compile/field-error.ts";
import { ExactNumber } from "#workflows/expressions/data.ts";
import { compileInputs } from "#workflows/inputs/inputs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { evaluateWebhook, type WebhookRequest } from "#workflows/webhooks/decision.ts";
import { multilineRanges, senderParts } from "#workflows/webhooks/sender-text.ts";
import { compileWebhook, type WebhookPlan } from "#workflows/webhooks/trigger.ts";
import { untrustedInputs } from "#workflows/webhooks/untrusted-text.ts";

/** An authenticated request. */
export interface Delivery {
  readonly namespace: string;
  readonly workflow: string;
  readonly authentication: "token" | "signature";
  /** The headers that the signature covers in addition to the body. A token covers all headers. */
  readonly signedHeaders?: readonly string[];
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
}

const maxBodyDepth = 64;
const maxBodyValues = 20_000;

/** The author of a Workflow must not be able to copy the sender's credentials into an input. */
const credentialHeader = /auth|cookie|token|secret|password|signature|jwt|oidc|api-?key|^sec-websocket/;

export type DeliveryDecision =
  | { readonly kind: "skip"; readonly message: string }
  | { readonly kind: "start"; readonly run: New<WorkflowRun> };

/**
 * @param uniqueKey names the run if the delivery has neither a key nor an ID
 * @throws StatusError 4xx with the reason why the delivery is rejected
 */
export function decideDelivery(
  workflow: Workflow,
  delivery: Delivery,
  now: number,
  uniqueKey: string,
): DeliveryDecision {
  const { namespace, workflow: name, authentication, signedHeaders = [] } = delivery;
  const plan = planOf(workflow);
  const headers = visibleHeaders(delivery);
  const request = { body: parseBody(delivery.body), headers };
  if (isGithubPing(request)) return { kind: "skip", message: "the webhook works; a ping starts no run" };

  // If other headers could change a Workflow's key, one captured delivery could start any number of runs.
  const isAuthenticated = (header: string) => authentication === "token" || signedHeaders.includes(header);
  const decision = evaluateWebhook(plan, request, isAuthenticated);
  if (decision.kind === "skip") return { kind: "skip", message: "the condition in on.webhook.if is false" };
  if (decision.kind === "reject") throw new StatusError(failure(422, "Invalid", clip(decision.message, 2048)));

  const eventId = eventIdOf((header) => (isAuthenticated(header) ? headers[header] : undefined));
  const key = decision.key.length > 0 ? decision.key : (eventId ?? unverifiedKey(headers, delivery.body));
  const sent = senderParts(plan, request);
  const untrusted = untrustedInputs(plan, decision.inputs, sent);
  const ranges = multilineRanges(sent, decision.inputs);
  const record = {
    authentication,
    sender: headers["user-agent"]?.slice(0, 128),
    event: (headers["x-github-event"] ?? headers["x-gitlab-event"] ?? headers["ce-type"])?.slice(0, 128),
    id: (headers["x-github-delivery"] ?? [eventId].flat().at(-1))?.slice(0, 128),
  };
  const run = {
    metadata: {
      name: deliveredRunName(name, key ?? uniqueKey),
      namespace,
      labels: { [labels.workflow]: labelValue(name), [labels.trigger]: "webhook" },
      annotations: {
        [annotations.delivery]: JSON.stringify(record),
        ...(untrusted.length > 0 && { [annotations.untrustedInputs]: untrusted.join(",") }),
        ...(ranges.length > 0 && { [annotations.senderText]: ranges.join(",") }),
        ...(key !== undefined && { [annotations.keepUntil]: timestamp(now + plan.duplicateWindowMs) }),
      },
    },
    spec: { workflowRef: { name }, inputs: decision.inputs },
  };
  return { kind: "start", run };
}

function visibleHeaders({ headers }: Delivery): Record<string, string> {
  const entries = Object.entries(headers).flatMap(([name, value]) => {
    if (value === undefined || credentialHeader.test(name)) return [];

    // Node.js decodes headers as Latin-1, but senders write UTF-8.
    const bytes = Buffer.from(String(value), "latin1");
    return [[name, isUtf8(bytes) ? bytes.toString() : String(value)]];
  });
  return Object.fromEntries(entries);
}

/** GitHub sends a ping to each new webhook. The header is not signed, so the body also identifies a ping. */
const isGithubPing = ({ body, headers }: WebhookRequest): boolean =>
  headers["x-github-event"] === "ping" || (isObject(body) && "zen" in body && "hook_id" in body);

/** Returns the ID that the sender gave the event. The ID of a CloudEvent is unique only within its source. */
function eventIdOf(header: (name: string) => string | undefined): string | string[] | undefined {
  const cloudEventId = header("ce-id");
  const cloudEvent = cloudEventId ? [header("ce-source") ?? "", cloudEventId] : undefined;
  return header("idempotency-key") || cloudEvent || header("webhook-id") || undefined;
}

/**
 * An ID that the signature does not cover counts only together with its body. Otherwise, anyone who has captured a
 * delivery could send it with the ID of a later event, which would then be dropped as a duplicate.
 */
function unverifiedKey(headers: WebhookRequest["headers"], body: Buffer): string[] | undefined {
  const id = eventIdOf((name) => headers[name]) ?? headers["x-github-delivery"];
  return id ? [id, hash("sha256", body)].flat() : undefined;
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
      return typeof value === "number" ? exactNumber(value, context?.source ?? String(value)) : value;
    });
  } catch (error) {
    throw error instanceof SyntaxError
      ? reject("is not JSON; check its syntax, and that the sender does not encode it as a form")
      : error;
  }
}

function exactNumber(value: number, source: string): unknown {
  // A string keeps a 64-bit ID intact in comparisons, and in the programs that read the result of toJSON.
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) return source;
  return isRounded(source) ? new ExactNumber(source) : value;
}
