import { onCreate, type WebhookAddOn } from "#webhook/check.ts";
import { checkSnapshot } from "./admission.ts";

export default { checks: { Run: onCreate(checkSnapshot) } } satisfies WebhookAddOn;
