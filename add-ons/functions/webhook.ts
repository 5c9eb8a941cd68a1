import { onCreate, type WebhookAddOn } from "#webhook/check.ts";
import { checkFunction, checkNameClash, checkReplicaOwner } from "./admission.ts";

export default {
  checks: { Function: checkFunction, Run: onCreate(checkNameClash) },
  checkRunOwner: checkReplicaOwner,
} satisfies WebhookAddOn;
