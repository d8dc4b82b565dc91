import '#operator/app/unix-process.ts'
import { buildPage } from './build.ts'

// The child process of `loader.ts`, which reads the built files from stdout.
process.stdout.write(JSON.stringify(await buildPage()))
