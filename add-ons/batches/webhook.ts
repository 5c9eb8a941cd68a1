import type { Batch } from "#api/kinds/batch.ts";
import { onCreate, type WebhookAddOn } from "#webhook/check.ts";
import { checkLostInputs } from "#webhook/lost-artifacts.ts";
import { checkBatch, checkChunkOwner } from "./admission.ts";

export default {
  checks: { Batch: onCreate<Batch>(checkBatch, checkLostInputs) },
  checkRunOwner: checkChunkOwner,
} satisfies WebhookAddOn;
