import type { ApiHandler } from "#kube/in-process-transport.ts";
import { type ApiRequest, badRequest, TransportError } from "#kube/transport.ts";
import type { Clock, Random } from "#system/ports.ts";
import type { AdmissionRule, MutationRule } from "./admission.ts";
import { createBackground } from "./background.ts";
import type { ChangeListener, Context } from "./context.ts";
import { type Counters, createCounters } from "./counters.ts";
import { loadCustomKinds } from "./crd/load.ts";
import type { CustomResourceDefinition } from "./crd/types.ts";
import { methodNotAllowed, noSuchResource } from "./errors.ts";
import { createWatchRoute, type FaultHooks, type FaultRequest, withFault } from "./faults.ts";
import { createGarbageCollector } from "./garbage-collector.ts";
import { isReview, review } from "./kinds/access-review.ts";
import { builtinKinds } from "./kinds/builtin.ts";
import { createMemoryStorage } from "./memory-storage.ts";
import { bootstrapNamespaces, createNamespaceController } from "./namespaces.ts";
import { createRegistry, type Registry } from "./registry.ts";
import { parseRoute, type Route, type Verb, verbOf } from "./routes.ts";
import type { Storage } from "./storage.ts";
import type { Target, UserInfo, VerbRequest, VerbResponse } from "./types.ts";
import { bind } from "./verbs/binding.ts";
import { create } from "./verbs/create.ts";
import { remove, removeCollection } from "./verbs/delete.ts";
import { finalize } from "./verbs/finalize.ts";
import { patch } from "./verbs/patch.ts";
import { get, list } from "./verbs/read.ts";
import { scale } from "./verbs/scale.ts";
import { update } from "./verbs/update.ts";
import { watch } from "./verbs/watch.ts";
import { createWatchHub } from "./watch-hub.ts";

/** The options of an API server. */
export interface ApiServerOptions {
  /** apiextensions.k8s.io/v1 objects. An invalid CRD prevents the server from starting. */
  readonly crds: readonly CustomResourceDefinition[];
  /** Run on every write, after schema validation. */
  readonly admission?: readonly AdmissionRule[];
  readonly mutation?: MutationRule;
  readonly clock: Clock;
  readonly random: Random;
  /** Changes of each resource that a watch or a paged list can still resume from; default 1000. */
  readonly watchHistory?: number;
  /** Events that a watch may leave unread before it is closed; default 1000. */
  readonly watchBuffer?: number;
  /** Default: in memory. */
  readonly storage?: Storage;
}

/** A running server. */
export interface ApiServer extends ApiHandler {
  /** Returns a handler that makes requests as a user, whom admission and fault hooks can see. */
  as(user: UserInfo): ApiHandler;
  /** Like `handle`, but also returns the status code and warnings, for transports that can carry them. */
  execute(request: ApiRequest, user?: UserInfo): Promise<VerbResponse>;
  /** The served kinds, for discovery. */
  readonly registry: Registry;
  readonly counters: Counters;
  /** Assign interceptors here to make the server misbehave. */
  readonly faults: FaultHooks;
  /** Resolves when everything stored so far is durable, if the storage is persistent. */
  settled(): Promise<void>;
  /** Whether `settled` is waiting for disk space. */
  isStalled(): boolean;
  /** Forgets all history: watches and pages from earlier versions get 410. */
  compact(): void;
  /** Stops all watches and timers. Later requests fail as if the connection were lost. */
  close(): void;
}

/**
 * Creates a Kubernetes-like API server inside this process.
 *
 * @throws Error if a CRD uses an unsupported feature, or violates a rule of structural schemas.
 */
export function createApiServer(options: ApiServerOptions): ApiServer {
  const { clock, random } = options;
  const registry = createRegistry([...builtinKinds(), ...loadCustomKinds(options.crds)]);
  const storage = options.storage ?? createMemoryStorage(options.watchHistory ?? 1000);
  const hub = createWatchHub(clock, () => storage.revision);
  const listeners: ChangeListener[] = [(change) => hub.publish(change)];
  const context: Context = {
    registry,
    storage,
    hub,
    clock,
    random,
    admission: options.admission ?? [],
    mutation: options.mutation,
    watchBuffer: options.watchBuffer ?? 1000,
    put(resource, draft) {
      const change = storage.put(resource, draft);
      for (const listener of listeners) listener(change);
      return change.object;
    },
    remove(key) {
      const change = storage.delete(key);
      for (const listener of listeners) listener(change);
      return change.object;
    },
  };
  const background = createBackground();
  listeners.push(createGarbageCollector(context, background), createNamespaceController(context, background));
  resumeBackground(context, listeners.slice(1));
  bootstrapNamespaces(context);
  const counters = createCounters();
  const faults: FaultHooks = {};
  const open = new Set<() => void>();
  let watches = 0;
  let closed = false;

  const route = (request: ApiRequest, user: UserInfo | undefined, stream: boolean): Routed => {
    if (closed) throw new TransportError("the API server is closed");
    return routeRequest(registry, request, user, stream);
  };

  const execute = async (request: ApiRequest, user?: UserInfo): Promise<VerbResponse> => {
    const routed = route(request, user, false);
    const fault = faults.onRequest?.(faultRequest(routed));
    return withFault(fault, clock, routed.request.target, async () => {
      const response = await runVerb(context, routed);
      counters.add({
        verb: routed.verb,
        resource: routed.request.target.kind.resource,
        subresource: routed.request.target.subresource,
      });
      return response;
    });
  };

  const openWatch = async (request: ApiRequest, user?: UserInfo): Promise<AsyncIterable<unknown>> => {
    const routed = route(request, user, true);
    const { target, query } = routed.request;
    return withFault(faults.onRequest?.(faultRequest(routed)), clock, target, async () => {
      watches += 1;
      const info = {
        id: watches,
        resource: target.kind.resource,
        namespace: target.namespace,
        labelSelector: query.labelSelector,
        fieldSelector: query.fieldSelector,
        user,
      };
      const events = watch(context, routed.request, request.signal, createWatchRoute(faults, clock, info), open);
      counters.add({ verb: "watch", resource: target.kind.resource, subresource: undefined });
      return events;
    });
  };

  return {
    handle: async (request) => (await execute(request)).body,
    watch: (request) => openWatch(request),
    as: (user) => ({
      handle: async (request) => (await execute(request, user)).body,
      watch: (request) => openWatch(request, user),
    }),
    execute,
    registry,
    counters,
    faults,
    settled: async () => storage.settled?.(),
    isStalled: () => storage.isStalled === true,
    compact: () => storage.compact(storage.revision),
    close() {
      closed = true;
      for (const end of [...open]) end();
      hub.close();
    },
  };
}

/**
 * Replays the objects that an earlier process stored to the change listeners, because that process may have stopped
 * before they acted.
 */
function resumeBackground({ registry, storage }: Context, listeners: readonly ChangeListener[]): void {
  for (const { resource } of registry.resources()) {
    for (const object of storage.list(resource)) {
      const revision = Number(object.metadata.resourceVersion);
      for (const listener of listeners) listener({ type: "ADDED", resource, revision, object, previous: undefined });
    }
  }
}

interface Routed {
  readonly verb: Verb;
  readonly request: VerbRequest;
}

function routeRequest(registry: Registry, request: ApiRequest, user: UserInfo | undefined, stream: boolean): Routed {
  const query = request.query ?? {};
  const path = parseRoute(request.path);
  if (path === undefined) throw noSuchResource(`nothing is served at ${request.path}`);

  const target = findTarget(registry, path);
  const wantsWatch = stream || query.watch === "true" || query.watch === "1";
  const verb = verbOf(request.method, path, wantsWatch);
  if (verb === undefined) throw methodNotAllowed();
  if ((verb === "watch") !== stream) {
    throw badRequest(stream ? "only GET requests can be watched" : "a watch must be opened as a stream");
  }

  const contentType = (request.contentType ?? "application/json").split(";")[0]?.trim() ?? "";
  return { verb, request: { target, query, body: request.body, contentType, user } };
}

function findTarget(registry: Registry, route: Route): Target {
  const kind = registry.byPlural(route.group, route.version, route.plural);
  if (kind === undefined) {
    const name = route.group === "" ? route.version : `${route.group}/${route.version}`;
    throw noSuchResource(`${route.plural} of ${name} is not served here; this server has ${namesOf(registry)}`);
  }

  const { namespace = "", name, subresource } = route;
  if (!kind.namespaced && namespace !== "") throw noSuchResource(`${kind.plural} are not namespaced`);
  if (kind.namespaced && namespace === "" && name !== undefined) {
    throw noSuchResource(`${kind.plural} are namespaced; use /namespaces/NAMESPACE/${kind.plural}/${name}`);
  }

  if (subresource !== undefined && !kind.subresources.has(subresource)) {
    throw noSuchResource(`${kind.plural} have no subresource ${subresource}`);
  }

  return { kind, namespace, name, subresource };
}

function namesOf(registry: Registry): string {
  return registry
    .resources()
    .map((kind) => kind.resource)
    .join(", ");
}

function faultRequest({ verb, request }: Routed): FaultRequest {
  const { target, body, user } = request;
  return {
    verb,
    resource: target.kind.resource,
    subresource: target.subresource,
    namespace: target.namespace,
    name: target.name,
    body,
    user,
  };
}

async function runVerb(context: Context, { verb, request }: Routed): Promise<VerbResponse> {
  const { subresource, kind } = request.target;
  if (isReview(kind)) {
    if (verb !== "create") throw methodNotAllowed();
    return review(request);
  }

  switch (subresource) {
    case undefined:
      return runOnObject(context, verb, request);
    case "scale":
      return scale(context, verb, request);
    case "finalize":
      return finalize(context, verb, request);
    case "binding":
      if (verb !== "create") throw methodNotAllowed();
      return bind(context, request);
    default: // status
      if (verb !== "get" && verb !== "update" && verb !== "patch") throw methodNotAllowed();
      return runOnObject(context, verb, request);
  }
}

async function runOnObject(context: Context, verb: Verb, request: VerbRequest): Promise<VerbResponse> {
  switch (verb) {
    case "create":
      return create(context, request);
    case "get":
      return get(context, request);
    case "list":
      return list(context, request);
    case "update":
      return update(context, request);
    case "patch":
      return patch(context, request);
    case "delete":
      return remove(context, request);
    case "deletecollection":
      return removeCollection(context, request);
    case "watch":
      throw badRequest("a watch must be opened as a stream");
    default:
      return verb satisfies never;
  }
}
