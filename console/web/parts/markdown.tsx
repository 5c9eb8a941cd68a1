import { type ComponentChild, h } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { SafeNode } from "../model/safe-markdown.ts";

/** Renders untrusted Markdown. The parsers are large, so they are loaded on first use. */
export function Markdown({ text }: { readonly text: string }) {
  const [nodes, setNodes] = useState<readonly SafeNode[]>([]);
  useEffect(() => {
    import("../model/safe-markdown.ts").then(
      ({ safeMarkdown }) => setNodes(safeMarkdown(text)),
      () => setNodes([{ tag: "pre", attributes: {}, children: [text] }]),
    );
  }, [text]);
  return <div class="markdown">{nodes.map(render)}</div>;
}

const render = (node: SafeNode): ComponentChild =>
  typeof node === "string" ? node : h(node.tag, node.attributes, ...node.children.map(render));
