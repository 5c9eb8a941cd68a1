import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import type { Watchable } from "#console/protocol.ts";
import { ask, pathTo } from "../browser/api.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import { withQuery } from "../model/paths.ts";
import { Chart, type ChartProps } from "./chart.tsx";

interface Props {
  readonly resource: Watchable;
  readonly namespace: string;
  readonly name: string;
  /** Increases when the object changes. */
  readonly version: string | undefined;
  /** The statecharts, keyed by subject, e.g. `Run`. */
  readonly charts: readonly (readonly [of: string, chart: ChartProps])[];
  /** The equivalent terminal commands. */
  readonly commands: readonly string[];
}

/** The tabs below a page: statecharts, the object as YAML, and commands. The URL records which tab is open. */
export function DetailTabs({ resource, namespace, name, version, charts, commands }: Props) {
  const { url, query } = useLocation();
  const { show } = query;
  const chart = charts.find(([of]) => show === of);
  const tab = (value: string, text: ComponentChildren) => (
    <a
      key={value}
      class="tab"
      href={withQuery(url, { show: show === value ? undefined : value })}
      aria-expanded={show === value}
    >
      {text}
    </a>
  );
  return (
    <section class="behind" id="behind">
      <nav aria-label="Details" {...useRovingFocus()}>
        {charts.map(([of]) => tab(of, `Statechart of the ${of}`))}
        {tab("yaml", "YAML")}
        {tab("commands", "Commands")}
      </nav>
      {chart !== undefined && <Chart {...chart[1]} />}
      {show === "yaml" && <Yaml path={pathTo("yaml", resource, namespace, name)} version={version} />}
      {show === "commands" && commands.map((command) => <CopyableText key={command} text={command} />)}
    </section>
  );
}

function Yaml({ path, version }: { readonly path: string; readonly version: string | undefined }) {
  const [text, setText] = useState("");
  useEffect(() => {
    let isOver = false;
    ask<string>("GET", path).then(
      (found) => !isOver && setText(found),
      (error: Error) => !isOver && setText(`# ${error.message}`),
    );
    return () => {
      isOver = true;
    };
  }, [path, version]);
  return <CopyableText text={text} />;
}

/** Shows text with a copy button. */
export function CopyableText({ text }: { readonly text: string }) {
  const [done, setDone] = useState(false);
  return (
    <div class="copied">
      <pre>
        <code>{text}</code>
      </pre>
      <button type="button" onClick={() => navigator.clipboard.writeText(text).then(() => setDone(true))}>
        {done ? "Copied" : "Copy"}
      </button>
    </div>
  );
}
