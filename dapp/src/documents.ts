/**
 * The guides that are built with the page, by their file name in `docs/`. With them and the contracts' source, every
 * copy of the page can link to its documentation, whichever host serves it.
 */
export const GUIDES = {
  stakers: 'Staker guide',
  producers: 'Producer guide',
  integrators: 'Integrator guide',
  trust: 'Threat model',
} as const

export type GuideName = keyof typeof GUIDES

/** Returns the path of a guide or of the source code, relative to the page. */
export const getDocumentPath = (name: GuideName | 'source'): string => `docs/${name}.html`
