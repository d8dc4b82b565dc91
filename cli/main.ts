#!/usr/bin/env node
import { createProgram } from './program.ts'
import { runProgram } from './support/run-program.ts'

await runProgram(createProgram())
