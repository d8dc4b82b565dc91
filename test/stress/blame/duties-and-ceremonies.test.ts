import { describeCeremonyBlame } from '#test/support/simulation/blame/ceremonies.ts'
import { describeDutyBlame } from '#test/support/simulation/blame/duties.ts'

describeDutyBlame(4)
describeCeremonyBlame(4)
