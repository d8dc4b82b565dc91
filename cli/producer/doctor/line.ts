/** The result of one check: its subject, what was found, and what to do about it. */
export type Line = {
  readonly what: string
  readonly found: string
  readonly advice?: string
  /** The check could not see the subject work, and did not see it fail either. */
  readonly isUnproven?: true
}

/** Returns a line's verdict. It is "ok" only if the check has seen its subject work. */
export const getVerdict = ({ advice, isUnproven }: Line): 'ok' | 'not proven' | 'problem' =>
  isUnproven ? 'not proven' : advice === undefined ? 'ok' : 'problem'
