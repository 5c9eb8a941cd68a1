import { EventEmitter, once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "#clients/client.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { begin } from "#test/support/raw-request.ts";
import { DeliveryMonitor } from "./monitor.ts";
import { serveReceiver } from "./receiver.ts";

const delivery = "POST /v1/namespaces/a/workflows/b/webhook HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}";
const unused = () => expect.unreachable();

test("a delivery beyond the limit of connections counts as rejected, so that the alert fires", async () => {
  const clock = new VirtualClock();
  const deliveryMonitor = new DeliveryMonitor({ clock, logger });
  const deliveries = new EventEmitter();
  const finish = Promise.withResolvers<undefined>();
  const secretOf = () => {
    deliveries.emit("arrived");
    return finish.promise;
  };

  const client = createClient({ request: unused, stream: unused, close: unused });
  const server = await serveReceiver(
    { client, clock, random: seededRandom(1), logger, secretOf, deliveryMonitor },
    { port: 0, host: "127.0.0.1" },
  );
  onTestFinished(async () => {
    finish.resolve(undefined);
    await server.close();
  });
  for (let open = 0; open < 512; open++) {
    begin(server.port, delivery);
    await once(deliveries, "arrived");
  }

  expect(await begin(server.port, delivery).firstResponse).toBe("closed");
  expect(deliveryMonitor.metric("receiver").samples).toContainEqual({
    labels: { result: "TooManyRequests" },
    value: 1,
  });
});
