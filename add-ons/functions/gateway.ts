import type { GatewayAddOn, GatewayRoutes } from "#gateway/add-on.ts";
import { addFunctionManagementRoutes } from "#gateway/function-management/routes.ts";
import { FunctionRouter } from "#serving/functions/router.ts";
import { addFunctionRoutes } from "#serving/functions/routes.ts";

export const functionRoutes =
  (router: FunctionRouter): GatewayRoutes =>
  (gateway, deps) => {
    addFunctionRoutes(gateway, { ...deps, router });
    addFunctionManagementRoutes(gateway, deps);
  };

export default {
  create(deps) {
    const router = new FunctionRouter(deps);
    return {
      routes: functionRoutes(router),
      metrics: () => router.metrics.collect(),
      start: () => router.start(),
      close: () => router.close(),
    };
  },
} satisfies GatewayAddOn;
