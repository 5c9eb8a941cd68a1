/** Serves everything that clients and agents call on a local cluster: the API server, its extensions and the gateway. */
import { loadAddOns, loadDialects } from "#add-ons/index.ts";
import type { LocalInstance } from "#add-ons/local.ts";
import { socketLink } from "#agent-link/links.ts";
import { artifactsRoot } from "#api/artifacts/download-api.ts";
import { uploadsRoot } from "#api/artifacts/upload-api.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { withExtensions } from "#apiserver/extensions.ts";
import { bearerCheck } from "#apiserver/http/bearer.ts";
import { createFront } from "#apiserver/http/front.ts";
import { type OnExchange, recordApi, recordHttp } from "#apiserver/http/recorder.ts";
import { type ApiServer, createApiServer } from "#apiserver/index.ts";
import { clientLibraryModels } from "#apiserver/openapi/model-files.ts";
import { createModels } from "#apiserver/openapi/models.ts";
import type { Archive } from "#archive/port.ts";
import { withArchive } from "#clients/archive-client.ts";
import { createClient } from "#clients/client.ts";
import { ArchiveReader } from "#extension-api/archive/reader.ts";
import { artifactApi } from "#extension-api/artifacts/routes.ts";
import { type ApiHandler, memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import type { BasePorts } from "#system/ports.ts";
import { localAdmission, localMutation } from "./admission.ts";
import { localArchiveApi } from "./archive-api.ts";
import { directRoutes } from "./direct-routes.ts";
import { startLocalGateway } from "./gateway.ts";
import { controllerUser, tokenUser } from "./identities.ts";
import { serveJsonApi, uploadApi } from "./json-apis.ts";
import { localLogs } from "./logs/index.ts";
import { localPodLogs } from "./logs/pod-log.ts";
import { FileLines } from "./node/file-lines.ts";
import type { NodeLayout } from "./node/layout.ts";
import { nodeLayout } from "./node/layout.ts";
import { PodLogs } from "./node/pod-logs.ts";
import { openSocketRoot } from "./node/socket-root.ts";
import type { ClusterState, RunningServers } from "./state/state.ts";

export interface ApiOptions extends BasePorts {
  /** The directory for all files of the cluster. It must exist, and no other process may use it. */
  readonly stateDirectory: string;
  /** Called with every API request and its response, for diagnostics and recordings. */
  readonly onExchange?: OnExchange;
}

export interface ServedApi {
  readonly api: ApiServer;
  /** Calls the API in this process. */
  readonly client: Client;
  /** Like `client`, with the identity of the controllers. */
  readonly controllerClient: Client;
  readonly endpoint: RunningServers;
  /** The TCP ports of the API server, the gateway and the port URLs, which sessions must not expose. */
  readonly reservedPorts: readonly (string | number)[];
  readonly layout: NodeLayout;
  readonly logs: PodLogs;
}

export async function serveApi(
  options: ApiOptions,
  state: ClusterState,
  archive: Archive | undefined,
  cleanup: AsyncDisposableStack,
): Promise<ServedApi> {
  const { clock, random, logger, onExchange } = options;
  const { credentials } = state;
  const [webhookAddOns, localAddOns] = await Promise.all([loadAddOns("webhook"), loadAddOns("local"), loadDialects()]);

  // 1. Create the API server. Admission reads through the client, so the client finds its server only when it is called.
  const client = createClient(
    memoryTransport({ handle: (r) => inProcess.handle(r), watch: (r) => inProcess.watch(r) }, clock),
  );
  const api = createApiServer({
    crds: platformCrds(),
    admission: [localAdmission(() => client, clock, webhookAddOns)],
    mutation: localMutation(() => client, clock),
    storage: state.storage,
    clock,
    random,
  });
  cleanup.defer(() => api.close());

  // 2. Add the extension APIs, which read the node's log files and call its agents.
  const socketRoot = openSocketRoot(options.stateDirectory, credentials.token, clock);
  cleanup.defer(() => socketRoot.close());
  const layout = nodeLayout(options.stateDirectory, socketRoot.path);
  const files = new FileLines();
  cleanup.defer(() => files.close());
  const logs = new PodLogs(files, { clock, logger });
  cleanup.defer(() => logs.releaseBelow(layout.pods));
  const deps = { client, clock, random, logger };
  const link = socketLink((podUid) => layout.serviceSocket(podUid));
  const reader = archive && new ArchiveReader(archive, deps);
  const clientWithArchive = reader === undefined ? client : withArchive(client, reader.get);
  const authorized = bearerCheck(credentials.token);
  const addOnDeps = { ...deps, clientWithArchive, link, token: credentials.token, user: tokenUser, authorized };
  const addOns: LocalInstance[] = [];
  for (const create of localAddOns) addOns.push(await create(addOnDeps, cleanup));
  const addOnApis = addOns.flatMap(({ apis = {} }) => Object.entries(apis));
  const extensions = {
    ...Object.fromEntries(addOnApis.map(([root, api]) => [root, serveJsonApi(api)])),
    ...localLogs({ ...deps, client: clientWithArchive, layout, logs, link, addOns }),
    [uploadsRoot]: serveJsonApi(uploadApi({ ...deps, link })),
    ...(reader && localArchiveApi(reader, clock)),
  };

  // 3. Serve the components in this process.
  const served = withExtensions(api, extensions);
  const recorded = (handler: ApiHandler) => (onExchange === undefined ? handler : recordApi(handler, onExchange));
  const inProcess = recorded(served);
  const ofController = recorded(withExtensions(api.as(controllerUser), extensions));
  const controllerClient = createClient(memoryTransport(ofController, clock));

  // 4. Serve other processes over HTTP.
  const front = createFront({
    api,
    clock,
    models: createModels(clientLibraryModels()),
    authorized,
    user: tokenUser,
    extensions,
    podLog: localPodLogs({ client, clock, layout, logs }),
  });
  for (const addOn of addOns) await addOn.start?.();
  const [upgrades] = addOns.flatMap((addOn) => addOn.upgrades ?? []);
  const direct = await directRoutes({
    ...Object.fromEntries(addOns.flatMap(({ streamingApis = {} }) => Object.entries(streamingApis))),
    [artifactsRoot]: artifactApi({ ...deps, link, userOf: () => undefined }),
  });
  const endpoint = await state.serve(onExchange === undefined ? front : recordHttp(front, onExchange), {
    ...(upgrades && { upgrades }),
    direct,
  });
  cleanup.defer(() => endpoint.close());

  // 5. Start the gateway, which calls the API server at that address.
  const gateway = await startLocalGateway({
    ...deps,
    link,
    addOns,
    credentials,
    authorized,
    url: endpoint.url,
  });
  cleanup.defer(() => gateway.close());

  const reservedPorts = [new URL(endpoint.url).port, ...gateway.ports, ...addOns.flatMap(({ ports = [] }) => ports)];
  return { api, client, controllerClient, endpoint, reservedPorts, layout, logs };
}
