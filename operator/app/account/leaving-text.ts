import { ethText } from '../../../client/amounts.ts'
import type { Leaving } from './leave.ts'

const timeText = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`

/** What keeps the bond, by the name of the contract's error. */
const REASONS: Readonly<Record<string, (leaving: Leaving) => string>> = {
  HasNotLeft: () => 'It has not asked to leave.',
  StillSeated: ({ seats }) =>
    `It has ${seats === 1 ? '1 seat' : `${seats} seats`} in clusters. Rotations give them to other producers: keep the operator running until then.`,
  StillAnswers: ({ answersUntil }) =>
    answersUntil === null ? 'Its bond answers for former seats.' : `Its bond answers for former seats until ${timeText(answersUntil)}.`,
  StillDrawable: () => 'A draw is open that was requested before it left. It can still be drawn: the bond waits for that draw.',
}

/** Says how far a producer is on its way out, as lines for people. */
export function leavingText(leaving: Leaving): readonly string[] {
  const { producerId, owner, standing, bond, refusal } = leaving
  if (standing === 'gone')
    return [
      `Producer ${producerId} has left, and its owner ${owner} has the bond. Its operator can be stopped if it serves no other producer.`,
    ]
  return [
    `Producer ${producerId} is ${standing}. Its bond is ${ethText(bond)}.`,
    refusal === null
      ? `The bond can be taken: "openpools leave --take-bond --producer ${producerId}" does.`
      : (REASONS[refusal]?.(leaving) ?? `The contract does not give the bond yet: ${refusal}.`),
  ]
}
