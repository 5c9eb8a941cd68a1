import type { GatewayAddOn, GatewayRoutes } from "#gateway/add-on.ts";
import { FunctionRouter } from "./router/router.ts";
import { addFunctionRoutes } from "./router/routes.ts";
import { addFunctionManagementRoutes } from "./routes/management.ts";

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
