/** Outputs by name. */
export function Outputs({ of = {} }: { readonly of: Readonly<Record<string, string>> | undefined }) {
  const all = Object.entries(of);
  if (all.length === 0) return null;
  return (
    <section class="values" aria-label="Outputs">
      <h3>Outputs</h3>
      <dl>
        {all.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <code>{value}</code>
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
