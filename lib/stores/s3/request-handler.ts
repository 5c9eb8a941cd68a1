import { NodeHttpHandler, type NodeHttpHandlerOptions } from "@smithy/node-http-handler";
import { agentOptions, outboundProxy, ProxyError } from "#kube/outbound-proxy.ts";

type Handle = NodeHttpHandler["handle"];

/** Selects the proxy for each request, because the SDK also uses this handler for STS, which is on another host. */
export class ProxyAwareHandler extends NodeHttpHandler {
  readonly #options: NodeHttpHandlerOptions;
  readonly #handlersByProxy = new Map<string, NodeHttpHandler>();

  constructor(options: NodeHttpHandlerOptions) {
    super(options);
    this.#options = options;
  }

  override async handle(...[request, options]: Parameters<Handle>): ReturnType<Handle> {
    const { protocol, hostname, port } = request;
    const proxy = outboundProxy(`${protocol}//${hostname}${port ? `:${port}` : ""}`, process.env);
    if (proxy === undefined) return super.handle(request, options);

    return this.#handlerFor(proxy)
      .handle(request, options)
      .catch((error: NodeJS.ErrnoException) => {
        const isUnreachable = error.syscall === "connect" || error.syscall === "getaddrinfo";
        throw isUnreachable ? new ProxyError(`could not connect to the proxy ${proxy.host} (${error.code})`) : error;
      });
  }

  override destroy(): void {
    super.destroy();
    for (const handler of this.#handlersByProxy.values()) handler.destroy();
  }

  #handlerFor(proxy: URL): NodeHttpHandler {
    const agent = agentOptions(proxy);
    const handler =
      this.#handlersByProxy.get(proxy.href) ??
      new NodeHttpHandler({
        ...this.#options,
        httpAgent: agent,
        httpsAgent: { ...this.#options.httpsAgent, ...agent },
      });
    this.#handlersByProxy.set(proxy.href, handler);
    return handler;
  }
}
