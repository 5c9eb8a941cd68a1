import { useId } from "preact/hooks";

interface Props {
  readonly name: string;
  /** The default is the name. */
  readonly label?: string;
  readonly description: string | undefined;
  /** If set, the user chooses one of these values. */
  readonly options: readonly string[] | undefined;
  readonly preset: string;
  readonly required?: boolean;
  readonly isNumber?: boolean;
  /** Why the value was rejected. */
  readonly error?: string | undefined;
}

/** A form field with its description. */
export function Field(props: Props) {
  const { name, label = name, description, options, preset, required = false, isNumber = false, error } = props;
  const id = useId();
  const common = { id, name, ...(error !== undefined && { "aria-invalid": true, "aria-describedby": `${id}-error` }) };
  return (
    <div>
      <label for={id}>
        {label} {description !== undefined && <small>{description}</small>}
      </label>
      {options === undefined && preset.includes("\n") ? (
        // An input would silently remove the line breaks.
        <textarea {...common} rows={4} defaultValue={preset} required={required} />
      ) : options === undefined ? (
        <input {...common} defaultValue={preset} required={required} inputMode={isNumber ? "decimal" : "text"} />
      ) : (
        <select {...common} required={required && !options.includes("")}>
          {/* Browsers select the first option, which the user has not chosen. */}
          {!options.includes(preset) && (
            <option value="" selected>
              Select a value
            </option>
          )}
          {options.map((option) => (
            <option key={option} selected={option === preset}>
              {option}
            </option>
          ))}
        </select>
      )}
      {error !== undefined && (
        <div id={`${id}-error`} class="field-error" role="alert">
          {error}
        </div>
      )}
    </div>
  );
}
