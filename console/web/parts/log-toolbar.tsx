import { download } from "../browser/download.ts";
import { showsTimestamps, wrapsLines } from "../browser/preferences.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import type { DisplayLine } from "../model/log-document.ts";
import { zoneAt } from "../model/times.ts";

interface Props {
  readonly lines: readonly DisplayLine[];
  readonly fileName: string;
  readonly search: string;
  /** The number of lines or of search results. */
  readonly status: string;
  readonly onSearch: (search: string) => void;
  /** Moves to the next or the previous search result. */
  readonly onStep: (by: 1 | -1) => void;
}

export function LogToolbar({ lines, fileName, search, status, onSearch, onStep }: Props) {
  const save = () =>
    download(
      fileName,
      lines.map(({ time, text }) => (showsTimestamps.value ? `${time} ${text}\n` : `${text}\n`)),
    );
  return (
    <div class="log-bar">
      <input
        type="search"
        placeholder="Search the log"
        aria-label="Search the log"
        value={search}
        onInput={({ currentTarget }) => onSearch(currentTarget.value)}
        onKeyDown={({ key, shiftKey }) => key === "Enter" && onStep(shiftKey ? -1 : 1)}
      />
      <span class="dim" role="status">
        {status}
      </span>
      {showsTimestamps.value && lines[0] && <span class="dim">Times in {zoneAt(lines[0].time)}</span>}
      <div role="toolbar" aria-label="Log options" {...useRovingFocus<HTMLDivElement>()}>
        {Object.entries({ Timestamps: showsTimestamps, Wrap: wrapsLines }).map(([label, setting]) => (
          <button
            key={label}
            type="button"
            aria-pressed={setting.value}
            onClick={() => {
              setting.value = !setting.value;
            }}
          >
            {label}
          </button>
        ))}
        <button type="button" onClick={save}>
          Download
        </button>
      </div>
    </div>
  );
}
