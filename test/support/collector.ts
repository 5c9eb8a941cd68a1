import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

interface Span {
  readonly name: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly status: { readonly message?: string };
}

/** Receives traces by OTLP over HTTP. `paths` lists each span as `root/child`, followed by its error. */
export async function collector(host = "127.0.0.1") {
  const spans: Span[] = [];
  const server = createServer(async (request, response) => {
    spans.push(...JSON.parse(await text(request)).resourceSpans[0].scopeSpans[0].spans);
    response.end("{}");
  }).listen(0, host);
  await once(server, "listening");
  const pathOf = ({ name, parentSpanId }: Span): string =>
    [...spans.filter(({ spanId }) => spanId === parentSpanId).map(pathOf), name].join("/");
  return {
    url: `http://${host}:${(server.address() as AddressInfo).port}/v1/traces`,
    paths: () => spans.map((span) => `${pathOf(span)} ${span.status.message ?? ""}`.trim()).sort(),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
