import type { Plugin } from "rolldown";

/**
 * Leaves the add-ons' parts for other components out of a program. The bundler cannot know that the program never loads
 * them.
 */
export const addOnParts = (isIncluded: (component: string) => boolean): Plugin => ({
  name: "add-on-parts",
  transform: {
    filter: { id: /\/add-ons\/[^/]+\/index\.ts$/ },
    handler: (source) => ({
      map: null,
      code: source.replace(/register\("([\w-]+)", .*\);$/gm, (call, component) => (isIncluded(component) ? call : "")),
    }),
  },
});
