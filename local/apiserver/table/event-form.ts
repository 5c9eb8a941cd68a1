import { getPath } from "#apiserver/json.ts";
import { age } from "#util/human-duration.ts";
import { number, text } from "./fields.ts";
import { column, type TableForm } from "./form.ts";

/** The table of Events. core/v1 and events.k8s.io/v1 use different names for the same fields. */
export const eventForm: TableForm = {
  columns: [
    column("Last Seen", "Time since the event was last observed."),
    column("Type", "Normal or Warning."),
    column("Reason", "Machine-readable reason for the event."),
    column("Object", "Object that the event refers to."),
    column("Subobject", "Part of the object that the event refers to.", { wide: true }),
    column("Source", "Component that reported it.", { wide: true }),
    column("Message", "What happened."),
    column("First Seen", "Time since the event was first observed.", { wide: true }),
    column("Count", "Number of times the event was observed.", { wide: true }),
    column("Name", "Name of the Event.", { format: "name", wide: true }),
  ],
  cells(event, now) {
    const involvedObject = getPath(event, ["involvedObject"]) ?? getPath(event, ["regarding"]);
    const kind = text(involvedObject, "kind").toLowerCase();
    const name = text(involvedObject, "name");
    const eitherField = (core: string, other: string) => text(event, core) || text(event, other);
    const first = eitherField("firstTimestamp", "deprecatedFirstTimestamp") || text(event, "eventTime");
    const last =
      text(event, "series.lastObservedTime") || eitherField("lastTimestamp", "deprecatedLastTimestamp") || first;
    const count = number(event, "series.count") || number(event, "count") || number(event, "deprecatedCount") || 1;
    return [
      age(last, now),
      text(event, "type"),
      text(event, "reason"),
      name === "" ? kind : `${kind}/${name}`,
      text(involvedObject, "fieldPath"),
      [
        eitherField("source.component", "deprecatedSource.component") ||
          eitherField("reportingComponent", "reportingController"),
        eitherField("source.host", "deprecatedSource.host") || text(event, "reportingInstance"),
      ]
        .filter((part) => part !== "")
        .join(", "),
      (text(event, "message") || text(event, "note")).trim(),
      age(first, now),
      count,
      event.metadata.name,
    ];
  },
};
