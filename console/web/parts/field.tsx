import { useId } from "preact/hooks";

interface Props {
  readonly name: string;
  readonly description: string | undefined;
  /** If set, the user chooses one of these values. */
  readonly options: readonly string[] | undefined;
  readonly preset: string;
  readonly required?: boolean;
  readonly isNumber?: boolean;
}

/** A form field with its description. */
export function Field({ name, description, options, preset, required = false, isNumber = false }: Props) {
  const id = useId();
  return (
    <div>
      <label for={id}>
        {name} {description !== undefined && <small>{description}</small>}
      </label>
      {options === undefined && preset.includes("\n") ? (
        // An input would silently remove the line breaks.
        <textarea id={id} name={name} rows={4} defaultValue={preset} required={required} />
      ) : options === undefined ? (
        <input
          id={id}
          name={name}
          defaultValue={preset}
          required={required}
          inputMode={isNumber ? "decimal" : "text"}
        />
      ) : (
        <select id={id} name={name} required={required && !options.includes("")}>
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
    </div>
  );
}
