/** runtime.proto uses microseconds since the epoch. The rest of the code uses fractional milliseconds. */

export function fromMicros(micros: number): number {
  return micros / 1000;
}

export function toMicros(ms: number): number {
  return Math.round(ms * 1000);
}
