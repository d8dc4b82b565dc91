#!/usr/bin/env node
import { createProgram } from './program.ts'
import { runProgram } from './support/run-program.ts'
import { withSettings } from './support/settings.ts'

await runProgram(withSettings(createProgram()))
