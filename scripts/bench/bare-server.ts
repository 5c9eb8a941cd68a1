/** Runs only the local cluster's API server and storage. `node bare-server.ts DIRECTORY` reports its kubeconfig. */
import { platformCrds } from "#apiserver/crds.ts";
import { bearerCheck } from "#apiserver/http/bearer.ts";
import { createFront } from "#apiserver/http/front.ts";
import { createApiServer } from "#apiserver/index.ts";
import { clientLibraryModels } from "#apiserver/openapi/model-files.ts";
import { createModels } from "#apiserver/openapi/models.ts";
import { tokenUser as user } from "#local/identities.ts";
import { openState } from "#local/state/state.ts";
import { systemClock as clock, silentLogger as logger, systemRandom as random } from "#system/adapters.ts";

const ports = { clock, random, logger };
const state = openState(process.argv[2] ?? "", "sqlite", ports);
const api = createApiServer({ crds: platformCrds(), storage: state.storage, clock, random });
const front = createFront({
  api,
  clock,
  user,
  models: createModels(clientLibraryModels()),
  authorized: bearerCheck(state.credentials.token),
  extensions: {},
});
process.on("disconnect", () => process.exit(0));
process.send?.((await state.serve(front, {})).kubeconfig);
