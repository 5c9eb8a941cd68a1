import type { ExtensionApiAddOn } from "#extension-api/add-on.ts";
import { groups } from "#extension-api/groups.ts";
import { addResultsRoutes } from "./routes/routes.ts";

export default {
  create: ({ clientWithArchive: client, clock, link }) => ({
    routes(api) {
      addResultsRoutes(api, { client, clock, link });
      for (const [path, document] of Object.entries(groups.results.discovery)) api.get(path, () => document);
    },
  }),
} satisfies ExtensionApiAddOn;
