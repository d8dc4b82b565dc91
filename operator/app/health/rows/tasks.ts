// The findings about the recurring tasks of the operator and its signer.

import { formatDuration } from '#common/text.ts'
import { SIGNER_SYNC } from '#operator/adapters/remote-signer/calls.ts'
import { type Facts, getEpochMs } from '../facts.ts'
import { type Case, NOTHING, READINESS, type Row } from './row.ts'

/** A task becomes a finding when it has failed or hung for this many epochs. */
const TASK_EPOCHS = 3
const SEE_LOG = 'fix the reported cause. The operator and signer logs have the details'
/** Replaces the blame and advice of a task that cannot read a block or state, which need not be this machine's fault. */
const UNREADABLE = {
  blame: 'unknown',
  advice:
    'install a newer release if there is one, or try another beacon node. Keep the operator running, because its pools can still attest',
} as const

export const TASK_ROWS = {
  TASK_FAILS: {
    title: 'a task keeps failing',
    blame: 'machine',
    subject: 'operator',
    stops: READINESS,
    meaning: 'A task that duties, check-ins or ceremonies depend on has been failing or hanging for three epochs.',
    advice: SEE_LOG,
    find: (facts) => findTasks(facts, 'needed'),
  },
  OPTIONAL_TASK_FAILS: {
    title: 'an optional task keeps failing',
    blame: 'machine',
    subject: 'operator',
    stops: NOTHING,
    meaning: 'Another task, such as upkeep or the backup, has been failing or hanging for three epochs.',
    advice: SEE_LOG,
    find: (facts) => findTasks(facts, 'optional'),
  },
  TASK_UNPROVEN: {
    title: 'a task has failed',
    blame: 'machine',
    subject: 'operator',
    stops: NOTHING,
    isUnproven: true,
    meaning: 'A task’s last run failed. Either the failure is recent, or the task has not been due since.',
    advice: 'this clears when the task next succeeds',
    find: (facts) => findTasks(facts, 'unproven'),
  },
} as const satisfies Readonly<Record<string, Row>>

/**
 * A task is broken if a run hangs, or if it has failed for `TASK_EPOCHS` and is still being tried. One that has failed
 * only for a moment, or that is no longer due, stays unproven until it succeeds. The signer's reading of the chain is
 * broken from its first failure if it has never worked, because then nothing else can.
 */
function findTasks({ tasks, spec, now }: Facts, wanted: 'needed' | 'optional' | 'unproven'): readonly Case[] {
  if (spec === undefined) return []

  const epochMs = getEpochMs(spec, now)
  const limitMs = TASK_EPOCHS * epochMs
  const cases = new Map<string, Case>()

  for (const { name, kind = name, isOptional, hasSucceeded, runningMs, failure } of tasks) {
    const weight = isOptional ? 'optional' : 'needed'

    if (runningMs >= limitMs) {
      const found = { title: `${name} is hanging`, cause: `it started ${formatDuration(runningMs)} ago` }
      if (wanted === weight) cases.set(kind, found)
    } else if (failure !== null) {
      const { reason, code, firstAgoMs, lastAgoMs } = failure
      const isLasting = firstAgoMs >= limitMs && firstAgoMs - lastAgoMs >= epochMs && lastAgoMs < limitMs
      const isBroken = isLasting || (kind === SIGNER_SYNC && !hasSucceeded)
      if (wanted !== (isBroken ? weight : 'unproven')) continue

      const title = isBroken
        ? `${name} has been failing for ${formatDuration(firstAgoMs)}`
        : `${name} failed ${formatDuration(lastAgoMs)} ago`
      // An outage fails the same task for each producer. One case is enough if the reasons differ only in numbers.
      const key = `${kind}: ${reason.replace(/\d+/g, '')}`
      cases.set(key, { title, cause: reason, ...(code === 'UNREADABLE' && UNREADABLE) })
    }
  }

  return [...cases.values()]
}
