function significantDigits(number: string): string | undefined {
  const [mantissa = ""] = number.split(/e/i, 1);
  return /[1-9](?:\d*[1-9])?/.exec(mantissa.replace(".", ""))?.[0];
}

/** Reports whether a decimal number changes when it is converted to a 64-bit float and back. */
export const isRounded = (number: string): boolean =>
  significantDigits(number) !== significantDigits(String(Number(number)));

/** Reports whether a value is a number whose last digits a JSON or YAML parser may have changed. */
export const isLongNumber = (value: unknown): value is number =>
  typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER;
