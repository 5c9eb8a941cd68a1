/**
 * Handles `secrets.NAME`. Controllers never have the value. They pass on a reference, which the Pod's agent resolves.
 */

/** A placeholder for the value. It is a class, so that no user string or JSON can imitate it. */
export class SecretReference {
  readonly key: string;

  constructor(key: string) {
    this.key = key;
  }
}

export const secretAdvice =
  "Pass the secret unchanged: use ${{ secrets.NAME }} in a script, or as the entire value of a variable in env.";

/** Thrown when an expression tries to compute with a secret. */
export class SecretInExpression extends Error {
  override readonly name = "SecretInExpression";
  override readonly message = `the value is a secret, which expressions cannot read. ${secretAdvice}`;
}

/** Returns the secret if the expression consists only of a secret reference. Keys are upper-case, as on GitHub. */
export function secretNamedBy(source: string): SecretReference | undefined {
  const [, name] = /^secrets\.([a-z_]\w{0,252})$/i.exec(source.trim()) ?? [];
  return name === undefined ? undefined : new SecretReference(name.toUpperCase());
}
