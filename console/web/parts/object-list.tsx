import type { ComponentChildren } from "preact";
import { useLocation } from "preact-iso";
import type { KubeObject } from "#api/meta.ts";
import { useTitle } from "../browser/page.ts";
import { useObjects } from "../live/objects.ts";
import { withQuery } from "../model/paths.ts";
import { type View, views } from "../model/views.ts";
import { ErrorMessage } from "./error-message.tsx";
import { type Column, Table } from "./table.tsx";

interface Props<T extends KubeObject> {
  readonly resource: View;
  readonly namespace: string | undefined;
  readonly columns: readonly Column<T>[];
  /** The phases to filter by. If absent, there is no phase filter. */
  readonly phases?: readonly string[];
  readonly phaseOf?: (object: T) => string;
  /** Returns the strings that a search matches in addition to the name. */
  readonly wordsOf: (object: T) => readonly (string | undefined)[];
  /** The advice to show when the list is empty. */
  readonly empty: ComponentChildren;
}

/** A live list of all objects of a kind, newest first. The URL records the filters. */
export function ObjectList<T extends KubeObject>(props: Props<T>) {
  const { resource, namespace, columns, phases = [], phaseOf, wordsOf, empty } = props;
  const { query, url, route } = useLocation();
  useTitle(`${views[resource]} · ${namespace ?? "all namespaces"}`);
  const { objects, synced, error } = useObjects<T>({ resource, ...(namespace && { namespace }) });
  const { q = "", phase = "" } = query;
  const filter = (changes: Record<string, string>) => route(withQuery(url, changes), true);
  const wanted = q.toLowerCase();
  const found = [...objects.values()]
    .filter((object) => phase === "" || phaseOf?.(object) === phase)
    .filter((object) => q === "" || [object.metadata.name, ...wordsOf(object)].join(" ").toLowerCase().includes(wanted))
    .sort((a, b) => ((a.metadata.creationTimestamp ?? "") < (b.metadata.creationTimestamp ?? "") ? 1 : -1));
  const inAll: readonly Column<T>[] =
    namespace === undefined ? [{ title: "Namespace", cell: ({ metadata }) => metadata.namespace }] : [];
  return (
    <main id="main">
      <h1>{views[resource]}</h1>
      <search class="filters">
        <input
          type="search"
          placeholder="Search  /"
          aria-label="Search"
          value={q}
          onInput={({ currentTarget }) => filter({ q: currentTarget.value })}
        />
        {phases.length > 0 && (
          <select
            aria-label="Phase"
            value={phase}
            onChange={({ currentTarget }) => filter({ phase: currentTarget.value })}
          >
            <option value="">All phases</option>
            {phases.map((one) => (
              <option key={one}>{one}</option>
            ))}
          </select>
        )}
        <span class="dim" role="status">
          {synced ? `${found.length} of ${objects.size}` : `${objects.size} so far…`}
        </span>
      </search>
      {error === undefined ? (
        <Table
          columns={[...columns.slice(0, 2), ...inAll, ...columns.slice(2)]}
          rows={found}
          empty={!synced ? "Loading…" : objects.size === 0 ? empty : "No results match the filters."}
        />
      ) : (
        <ErrorMessage error={error} />
      )}
    </main>
  );
}
