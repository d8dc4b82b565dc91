import '#operator/app/unix-process.ts'
import { buildPage } from './build.ts'

// The child process of `loader.ts` and of a release's build, which read the built files from stdout.
process.stdout.write(JSON.stringify(await buildPage()))
