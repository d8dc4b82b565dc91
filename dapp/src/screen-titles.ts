/** The title of every screen, by its name in the URL. The browser tests take their cases from this list. */
export const SCREEN_TITLES = {
  stake: 'Stake',
  wrap: 'Wrap',
  withdraw: 'Withdraw',
  rewards: 'Rewards',
  reserves: 'Reserves',
  network: 'Network',
  contracts: 'Contracts',
  pools: 'Pool',
  producers: 'Producer',
  producer: 'Run validators',
  cdt: 'CDT',
} as const

export type ScreenName = keyof typeof SCREEN_TITLES
