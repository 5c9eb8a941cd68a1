/** The VitePress configuration. It has no VitePress types, because `npm ci` does not install VitePress. */
import { anchor } from "../markdown.ts";
import { type MarkdownIt, renderLikeGitHub } from "./github-markdown.ts";
import { pageUrl } from "./paths.ts";
import type { SidebarSection } from "./sidebar.ts";

export interface Site {
  /** The output directory. */
  readonly directory: string;
  /** The Markdown files, as paths from the root of the repository. */
  readonly pages: readonly string[];
  readonly sidebar: readonly SidebarSection[];
}

/** The manual has wide tables and long lines of code. */
const style = `
#app .VPDoc .content-container { max-width: 920px }
#app .vp-doc :is(td, th) { padding: 6px 10px; vertical-align: top }
#app .vp-doc td code { display: inline-block; max-width: 15rem; padding-block: 0; overflow-wrap: break-word }
#app .vp-doc table:has(th:nth-child(5)) {
  td { min-width: 5.5rem; overflow-wrap: anywhere }
  td:first-child { min-width: 11rem }
  td code { overflow-wrap: anywhere }
}
mermaid-diagram { display: block; margin: 16px 0; padding: 8px; border-radius: 8px; background: white; color: black }`;

export function siteConfig({ directory, pages, sidebar }: Site): object {
  return {
    title: "kruntimes",
    description: "Run scripts, workflows, sandboxes and functions on warm Pods in Kubernetes",
    outDir: directory,
    // Otherwise, every HTML file contains the sidebar and the list of all pages.
    metaChunk: true,
    ignoreDeadLinks: "localhostLinks",
    head: [
      ["style", {}, style],
      ["script", { type: "module", src: "/mermaid-diagram.js" }],
    ],
    markdown: {
      anchor: { slugify: (heading: string) => anchor(heading).slice(1) },
      // GitHub shows `{...}` and `:)` as text.
      attrs: { disable: true },
      emoji: { shortcuts: {} },
      config: (markdown: MarkdownIt) => renderLikeGitHub(markdown, pages),
    },
    vue: { template: { compilerOptions: { isCustomElement: (tag: string) => tag === "mermaid-diagram" } } },
    vite: { build: { reportCompressedSize: false, chunkSizeWarningLimit: 4000 } },
    themeConfig: {
      nav: [
        { text: "Manual", link: "/docs/" },
        { text: "Statechart explorer", link: "/explorer/", target: "_self" },
        ...(pages.includes("CHANGELOG.md") ? [{ text: "Changelog", link: pageUrl("CHANGELOG.md") }] : []),
      ],
      sidebar: sidebar.map((section, index) => ({ ...section, collapsed: index > 0 })),
      outline: { level: [2, 3] },
      search: { provider: "local", options: { miniSearch } },
    },
  };
}

/**
 * VitePress sends the source code of these functions to the browser, so they cannot use anything outside themselves.
 */
const miniSearch = {
  options: {
    // Without the filler words, a whole question finds the same pages as its keywords.
    processTerm: (term: string): string | null =>
      /^(a|an|and|are|can|do|does|how|i|in|is|it|my|of|or|the|to|what|which|why|with)$/i.test(term)
        ? null
        : term.toLowerCase(),
  },
  searchOptions: {
    // The generated lists and the contributor pages repeat every term, and would hide the pages that explain it.
    boostDocument: (url: string): number =>
      /^\/docs\/(development\/|statecharts\/|reference\/(\w+-sdk|cli)\.html)/.test(url) ? 0.4 : 1,
  },
};
