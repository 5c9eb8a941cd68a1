import type { ComponentChildren } from "preact";
import type { KubeObject } from "#api/meta.ts";
import type { Watchable } from "#console/protocol.ts";
import { useTitle } from "../browser/page.ts";
import { useObject } from "../live/objects.ts";
import { listPath } from "../model/paths.ts";
import { views } from "../model/views.ts";
import { ErrorMessage } from "./error-message.tsx";

interface Props<T extends KubeObject> {
  readonly resource: Watchable & keyof typeof views;
  readonly namespace: string;
  readonly name: string;
  /** Rendered in addition to the message that the object was not found. */
  readonly whenGone?: ComponentChildren;
  readonly children: (object: T) => ComponentChildren;
}

/** Shows the live page of one object, or explains why it is unavailable. */
export function ObjectPage<T extends KubeObject>({ resource, namespace, name, whenGone, children }: Props<T>) {
  useTitle(`${name} · ${namespace}`);
  const { object, gone, error } = useObject<T>({ resource, namespace, name });
  return (
    <main id="main">
      <p class="crumbs">
        <a href={listPath(namespace, resource)}>
          {views[resource]} of {namespace}
        </a>
      </p>
      {gone && whenGone}
      {error !== undefined && <ErrorMessage error={error} />}
      {object !== undefined
        ? children(object)
        : error === undefined && (
            <p class="dim empty">
              {gone ? `${name} was not found in namespace ${namespace}. It may have been deleted.` : "Loading…"}
            </p>
          )}
    </main>
  );
}
