// Runs `openpools`, with forwarding in every other slot.
import './every-other-slot.ts'

await import('#cli/main.ts')
