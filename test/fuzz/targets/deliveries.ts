import assert from "node:assert/strict";
import fc from "fast-check";
import type { Workflow } from "#api/kinds/workflow.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { createReceiver } from "#gateway/webhooks/receiver.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { StatusError } from "#kube/transport.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { signatureHeader } from "#test/support/signature.ts";
import { errorMessage } from "#util/error-message.ts";
import { mutatedText } from "../mutate.ts";
import { jsonText, mutatedJson } from "../mutate-json.ts";
import { defineTarget } from "../target.ts";
import { mostly, oneOf } from "./gateway.ts";
import { server } from "./requests.ts";

const secret = "a-secret-of-enough-length";
const metadata = { name: "hook", namespace: "default" };
const events = ["firing", "resolved"].map((status) => ({
  status,
  count: 1,
  alerts: [{ id: "a", labels: { b: "c" } }],
}));
const expression = (source: string) =>
  mostly(
    fc.constant(source),
    mutatedText([source], [".*", "[0]", "body", "headers", ".__proto__", "toJSON(", ")", "||"]),
  );

const inputs = fc.record({
  webhook: fc.record(
    {
      if: expression("body.status == 'firing'"),
      key: expression("${{ join(body.alerts.*.id) }}"),
      inputs: fc.record({ text: expression("${{ toJSON(body.alerts) }}"), count: fc.constant("${{ body.count }}") }),
      duplicateWindow: oneOf("1h"),
    },
    { requiredKeys: [] },
  ),
  body: mostly<string | Uint8Array>(mutatedJson(events).map(jsonText), fc.uint8Array()),
  signedWith: mostly(fc.constant(secret), fc.string()),
});

export function deliveries(create = createReceiver) {
  const clock = new VirtualClock();
  let shared: ReturnType<typeof createClient> | undefined;
  return defineTarget({
    name: "webhook-deliveries",
    holds:
      "any delivery to any trigger gets a 2xx or 4xx; only a signed one starts a run, once, and sets only declared inputs",
    outcomes: ["started", "skipped", "rejected"],
    inputs,
    sliceRuns: 150,
    async check({ webhook, body: input, signedWith }) {
      shared ??= createClient(memoryTransport(server(), clock));
      const client = shared;
      const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
      const spec: Workflow["spec"] = { inputs: { text: {}, count: { type: "number" } }, on: { webhook }, jobs };
      await client.of(workflows).create({ metadata, spec });
      const receive = create({ client, clock, random: seededRandom(1), logger, secretOf: async () => secret });
      const body = Buffer.from(input);
      const send = (id: string) =>
        receive({
          namespace: metadata.namespace,
          workflow: metadata.name,
          body,
          headers: { ...signatureHeader(signedWith, body), "idempotency-key": id },
        }).then(
          ({ result, message }) => ({ status: result === "Started" ? 201 : 200, message }),
          (error: unknown) => ({
            status: error instanceof StatusError ? error.code : 500,
            message: errorMessage(error),
          }),
        );
      // Only a key prevents a replay with another ID.
      const [first, second] = await Promise.all([send("1"), send(webhook.key ? "2" : "1")]).finally(() =>
        client.of(workflows).delete(metadata),
      );
      const { items } = await client.of(workflowRuns).list({});
      for (const run of items) await client.of(workflowRuns).delete(run.metadata);
      const status = Math.max(first.status, second.status);
      assert(status < 500, first.message);
      assert.equal(items.length, status === 201 ? 1 : 0);
      if (status !== 201) assert.match(first.message ?? "", /\S/);
      if (status >= 400) return "rejected";

      assert.equal(signedWith, secret);
      for (const {
        spec: { inputs: values = {}, ...rest },
      } of items) {
        assert.deepEqual(rest, { workflowRef: { name: "hook" } });
        assert.deepEqual(Object.keys(values).sort(), Object.keys(webhook.inputs ?? {}).sort());
      }

      return status === 201 ? "started" : "skipped";
    },
  });
}
