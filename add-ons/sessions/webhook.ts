import { onCreate, type WebhookAddOn } from "#webhook/check.ts";
import { checkSnapshot } from "#webhook/session-snapshot.ts";

export default { checks: { Run: onCreate(checkSnapshot) } } satisfies WebhookAddOn;
