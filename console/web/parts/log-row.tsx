import { piecesOf } from "../model/ansi.ts";
import type { DisplayLine } from "../model/log-document.ts";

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
  readonly isHit: boolean;
  readonly isCurrent: boolean;
  /** For the first line of a group: whether the group is unfolded. */
  readonly isOpen: boolean;
  readonly onLink: () => void;
  readonly onToggle: () => void;
}

/** One line of a log. Its buttons are not Tab stops, because the log handles the keyboard for all its lines. */
export function LogRow({ line, numberColumns, showsTime, isHit, isCurrent, isOpen, onLink, onToggle }: Props) {
  const { number, stream, command, time, display } = line;
  const classes = ["line", stream, command, isHit && "hit", isCurrent && "current"].filter(Boolean).join(" ");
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
          <Text text={display || "Group"} />
        </button>
      ) : (
        <Text text={display} />
      )}
    </div>
  );
}

function Text({ text: line }: { readonly text: string }) {
  return (
    <code>
      {piecesOf(line).map(({ text, classes, color }, index) =>
        classes === "" && color === undefined ? (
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
