import { COMMITTED_BINDINGS, readBindings } from './contracts/bindings.ts'

// Run by `npm test` after a build that left its bindings in the folder given, beside the committed
// ones, which other tests read.
const built = process.argv[2]
if (built === undefined) throw new Error('expected the folder of freshly built bindings, got nothing')

const fresh = readBindings(built)
const committed = readBindings(COMMITTED_BINDINGS)
const files = new Set([...fresh.keys(), ...committed.keys()])
const stale = [...files].filter((file) => fresh.get(file) !== committed.get(file))

if (stale.length > 0) {
  console.error(
    `${COMMITTED_BINDINGS} is not what the contracts give: run \`npm run build\` and commit ${stale.join(', ')}`,
  )
  process.exit(1)
}
