/** Runs in the browser, and draws `<mermaid-diagram source="...">`. Mermaid is large, so only pages with a diagram load it. */
let loading;
let count = 0;

const loadMermaid = () =>
  new Promise((onload, onerror) => {
    document.head.append(Object.assign(document.createElement("script"), { src: "/mermaid.js", onload, onerror }));
  }).then(() => globalThis.mermaid.initialize({ startOnLoad: false, theme: "neutral" }));

customElements.define(
  "mermaid-diagram",
  class extends HTMLElement {
    // Vue does not manage the shadow root, so it leaves the drawing alone.
    #root = this.attachShadow({ mode: "open" });

    async connectedCallback() {
      loading ??= loadMermaid();
      await loading;
      const { svg } = await globalThis.mermaid.render(`mermaid-${count++}`, this.getAttribute("source"));
      this.#root.innerHTML = svg;
    }
  },
);
