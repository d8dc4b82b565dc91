#!/usr/bin/env node
// The `openpools` command of an installed package.
process.argv.splice(2, 0, 'cli/main.ts')
await import('./bootstrap.mjs')
