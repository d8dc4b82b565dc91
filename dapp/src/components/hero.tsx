import type { ComponentChildren } from 'preact'

/** The head of a screen: its title, and a sentence below it. */
export function Hero({
  title,
  children,
}: {
  readonly title: ComponentChildren
  readonly children?: ComponentChildren
}) {
  return (
    <section class="hero">
      <h1>{title}</h1>
      {children !== undefined && <p>{children}</p>}
    </section>
  )
}

export type Tile = readonly [name: string, value: ComponentChildren, note: ComponentChildren]

/** Shows the few figures that matter most, side by side. */
export function Tiles({ tiles }: { readonly tiles: readonly Tile[] }) {
  return (
    <dl class="tiles">
      {tiles.map(([name, value, note]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd class="number">{value}</dd>
          <dd class="note">{note}</dd>
        </div>
      ))}
    </dl>
  )
}
