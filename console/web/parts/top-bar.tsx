import { useLocation } from "preact-iso";
import type { SessionInfo } from "#console/protocol.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import { logOut } from "../live/session.ts";
import { listPath } from "../model/paths.ts";
import { views } from "../model/views.ts";

/** The navigation bar. */
export function TopBar({ session }: { readonly session: SessionInfo }) {
  const { path, route } = useLocation();
  const [, scope, first, second] = path.split("/");
  const namespace = scope === "ns" && first !== undefined ? decodeURIComponent(first) : undefined;
  const view = (scope === "ns" ? second : first) ?? "workflowruns";
  return (
    <header class="top">
      <a class="brand" href="/">
        kruntimes
      </a>
      <nav aria-label="Views">
        <select
          aria-label="View"
          value={view}
          onChange={({ currentTarget }) => route(listPath(namespace, currentTarget.value))}
        >
          {Object.entries(views).map(([viewName, title]) => (
            <option key={viewName} value={viewName}>
              {title}
            </option>
          ))}
        </select>
        <div class="links" {...useRovingFocus<HTMLDivElement>()}>
          {Object.entries(views).map(([viewName, title]) => (
            <a
              key={viewName}
              href={listPath(namespace, viewName)}
              {...(viewName === view && { "aria-current": "page" as const })}
            >
              {title}
            </a>
          ))}
        </div>
      </nav>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          const value = new FormData(event.currentTarget).get("namespace");
          route(listPath(String(value).trim() || undefined, view));
        }}
      >
        <label>
          <span class="wide">Namespace </span>
          <input
            name="namespace"
            aria-label="Namespace"
            value={namespace ?? ""}
            placeholder="all"
            size={14}
            autocomplete="on"
          />
        </label>
      </form>
      <span class="who" title={session.server}>
        {session.user}
      </span>
      {!session.own && (
        <button type="button" onClick={logOut}>
          Log out
        </button>
      )}
    </header>
  );
}
