import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import type { Watchable } from "#console/protocol.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import { withQuery } from "../model/paths.ts";
import { Statechart, type StatechartProps } from "./statechart.tsx";

interface Props {
  readonly resource: Watchable;
  readonly namespace: string;
  readonly name: string;
  /** Increases when the object changes. */
  readonly version: string | undefined;
  /** The statecharts, keyed by subject, e.g. `Run`. */
  readonly statecharts: readonly (readonly [of: string, chart: StatechartProps])[];
  /** The equivalent terminal commands. */
  readonly commands: readonly string[];
}

/** The tabs below a page: statecharts, the object as YAML, and commands. The URL records which tab is open. */
export function DetailTabs({ resource, namespace, name, version, statecharts, commands }: Props) {
  const { url, query } = useLocation();
  const { show } = query;
  const statechart = statecharts.find(([subject]) => show === subject);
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
        {statecharts.map(([subject]) => tab(subject, `Statechart of the ${subject}`))}
        {tab("yaml", "YAML")}
        {tab("commands", "Commands")}
      </nav>
      {statechart !== undefined && <Statechart {...statechart[1]} />}
      {show === "yaml" && <Yaml path={pathTo("yaml", resource, namespace, name)} version={version} />}
      {show === "commands" && commands.map((command) => <CopyableText key={command} text={command} />)}
    </section>
  );
}

function Yaml({ path, version }: { readonly path: string; readonly version: string | undefined }) {
  const [text, setText] = useState("");
  useEffect(() => {
    let isCancelled = false;
    apiRequest<string>("GET", path).then(
      (found) => !isCancelled && setText(found),
      (error: Error) => !isCancelled && setText(`# ${error.message}`),
    );
    return () => {
      isCancelled = true;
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
