import type { DisplayLine } from "../model/log-document.ts";
import { markMatches } from "../model/log-search.ts";

/** The width of a timestamp and the gap after it, in characters. The stylesheet has the same value. */
export const timestampColumns = 14;

const timeFormat = new Intl.DateTimeFormat("en-GB", {
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  fractionalSecondDigits: 3,
});

interface Props {
  readonly line: DisplayLine;
  /** The width of the line number and the gap after it, in characters. */
  readonly numberColumns: number;
  readonly showsTime: boolean;
  /** The search term, or an empty string if the line does not contain it. */
  readonly search: string;
  /** The index of the selected match, if it is in this line. */
  readonly currentMatch: number | undefined;
  readonly isCurrent: boolean;
  /** For the first line of a group: whether the group is unfolded. */
  readonly isOpen: boolean;
  readonly onLink: () => void;
  readonly onToggle: () => void;
}

/** One line of a log. Its buttons are not Tab stops, because the log handles the keyboard for all its lines. */
export function LogRow(props: Props) {
  const { line, numberColumns, showsTime, search, currentMatch, isCurrent, isOpen, onLink, onToggle } = props;
  const { number, stream, command, time, display } = line;
  const classes = ["line", stream, command, search && "hit", isCurrent && "current"].filter(Boolean).join(" ");
  return (
    <div class={classes}>
      <button
        type="button"
        class="number"
        tabIndex={-1}
        style={{ width: `${numberColumns}ch` }}
        title="Link to this line"
        onClick={onLink}
      >
        {number}
      </button>
      {showsTime && (
        <time dateTime={time} title={time}>
          {timeFormat.format(new Date(time))}
        </time>
      )}
      {command === "group" ? (
        <button type="button" class="fold" tabIndex={-1} aria-expanded={isOpen} onClick={onToggle}>
          <Text text={display || "Group"} search={search} currentMatch={currentMatch} />
        </button>
      ) : (
        <Text text={display} search={search} currentMatch={currentMatch} />
      )}
    </div>
  );
}

function Text({
  text: line,
  search,
  currentMatch,
}: Pick<Props, "search" | "currentMatch"> & { readonly text: string }) {
  return (
    <code>
      {markMatches(line, search).map(({ text, classes, color, match }, index) =>
        match !== undefined ? (
          <mark key={index} class={match === currentMatch ? "current" : ""}>
            {text}
          </mark>
        ) : classes === "" && color === undefined ? (
          text
        ) : (
          <span key={index} class={classes} {...(color !== undefined && { style: { color } })}>
            {text}
          </span>
        ),
      )}
    </code>
  );
}
