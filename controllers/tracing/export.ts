import { type Context, ROOT_CONTEXT, SpanStatusCode, trace } from "@opentelemetry/api";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-http";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { BatchSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";
import { hasEnded } from "#api/workflow-phases.ts";
import type { Informers } from "#controllers/informers.ts";
import { ownerOf } from "#controllers/workflow-run/family.ts";
import type { Logger } from "#kube/ports.ts";
import { type SpanTree, spansOf } from "./spans.ts";

/** Spans that wait for a collector; more than the largest status has. Further ones are dropped. */
const maxQueueSize = 16_384;

/** Sends a trace of each WorkflowRun when it ends. A collector that is away holds nothing up. @param url for OTLP over HTTP */
export function traceWorkflows(informers: Informers, url: string, logger: Logger): { stop(): Promise<void> } {
  const provider = new TracerProvider({
    resource: resourceFromAttributes({ "service.name": "kruntimes" }),
    spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter({ url }), maxQueueSize })],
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
