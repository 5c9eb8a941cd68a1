/** `secrets.NAME`. No controller ever has its value: it is handed on as a reference, which the agent of the Pod resolves. */

/** Stands for the value. A class, so that no text or JSON of a user can pass for one. */
export class SecretReference {
  readonly key: string;

  constructor(key: string) {
    this.key = key;
  }
}

export const secretAdvice =
  "Pass the secret unchanged: use ${{ secrets.NAME }} in a script, or as the entire value of a variable in env.";

/** An expression has tried to compute with one. */
export class SecretInExpression extends Error {
  override readonly name = "SecretInExpression";
  override readonly message = `the value is a secret, which expressions cannot read. ${secretAdvice}`;
}

/** The secret that an expression is, and nothing else. Keys are in upper case, as GitHub keeps them. */
export function secretNamedBy(source: string): SecretReference | undefined {
  const [, name] = /^secrets\.([a-z_]\w{0,252})$/i.exec(source.trim()) ?? [];
  return name === undefined ? undefined : new SecretReference(name.toUpperCase());
}
