import { buildPage } from './build.ts'

// Run by `apart.ts`, which reads the files from here.
process.stdout.write(JSON.stringify(await buildPage()))
