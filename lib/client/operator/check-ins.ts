/**
 * Why an operator does not check a producer in, and what the user can do about it. A check-in is a signed statement on
 * chain that the operator is running. Without a recent one, the producer cannot be drawn for a cluster.
 */
export const CHECK_IN_OBSTACLES = {
  LEFT: 'the producer has left',
  PENALTIES: 'its own penalties exceed half a bond: pay them with "openpools add-bond"',
  NOT_READY: 'the operator is not ready: "openpools status" shows why',
  NOT_REACHED: 'it is not connected to any other operator: check its connection and firewall',
  DRAW_OPEN: 'a draw from before its check-in lapsed is still open: it will check in after that draw',
} as const
export type CheckInObstacle = keyof typeof CHECK_IN_OBSTACLES
