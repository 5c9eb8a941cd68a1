import { type Context, ROOT_CONTEXT, SpanStatusCode, trace } from "@opentelemetry/api";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-http";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { BatchSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Informers } from "#controllers/informers.ts";
import { agentOptions, outboundProxy } from "#kube/outbound-proxy.ts";
import type { Logger } from "#system/ports.ts";
import { ownerOf } from "#workflows/runs/calls.ts";
import { type SpanTree, spansOf } from "./spans.ts";

/**
 * The maximum number of spans that wait for a collector, which is more than the largest status produces. Further spans
 * are dropped.
 */
const maxQueueSize = 16_384;

/**
 * Sends a trace for each WorkflowRun when it ends. An unavailable collector blocks nothing.
 * @param url the OTLP/HTTP endpoint
 */
export function traceWorkflows(informers: Informers, url: string, logger: Logger): { stop(): Promise<void> } {
  const proxy = outboundProxy(url, process.env);
  const exporter = new OTLPTraceExporter({ url, ...(proxy && { httpAgentOptions: agentOptions(proxy) }) });
  const provider = new TracerProvider({
    resource: resourceFromAttributes({ "service.name": "kruntimes" }),
    spanProcessors: [new BatchSpanProcessor({ exporter, maxQueueSize })],
  });
  const tracer = provider.getTracer("kruntimes.io/controller");
  const isLost = (error: unknown) => logger.warn("could not export a trace", { error });

  function send({ name, start, end, error, attributes, children }: SpanTree, parent: Context): void {
    const span = tracer.startSpan(name, { startTime: new Date(start), attributes }, parent);
    if (error !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: error });

    for (const child of children) send(child, trace.setSpan(parent, span));
    span.end(new Date(end));
  }

  informers.workflowRuns.onChange((old, next) => {
    if (!old || !next || hasEnded(old.status?.phase) || !hasEnded(next.status?.phase) || ownerOf(next)) return;

    for (const root of spansOf(next, informers)) send(root, ROOT_CONTEXT);
    provider.forceFlush().catch(isLost);
  });
  return { stop: () => provider.shutdown().catch(isLost) };
}
