type Columns = {
  readonly names: readonly string[]
  /** Columns that a phone leaves out. Their cells have the class `roomy`. */
  readonly roomy?: readonly string[]
}

/** The head of a table. */
export function Head({ names, roomy = [] }: Columns) {
  return (
    <thead>
      <tr>
        {names.map((name) => (
          <th key={name} scope="col" class={roomy.includes(name) ? 'roomy' : undefined}>
            {name}
          </th>
        ))}
      </tr>
    </thead>
  )
}
