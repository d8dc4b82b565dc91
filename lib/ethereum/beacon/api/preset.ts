import { type PresetName, presetFromJson, setActivePreset } from '@lodestar/params/setPreset'
import { BeaconError, type ChainSpec } from '#ethereum/ports/beacon.ts'

const KNOWN_BASES: readonly string[] = ['mainnet', 'minimal', 'gnosis']

let applied: string | undefined

/**
 * Sets Lodestar's preset from the values of the beacon node. It holds for the whole process, so
 * this must run before any other Lodestar module is imported.
 * @throws BeaconError MALFORMED, or OTHER_CHAIN if the process already runs with another preset.
 */
export function applyPreset(spec: ChainSpec): void {
  const base = KNOWN_BASES.includes(spec.presetBase) ? spec.presetBase : 'mainnet'
  const overrides = readPreset(spec)
  const fingerprint = JSON.stringify([base, overrides])
  if (applied === fingerprint) return

  if (applied !== undefined) {
    throw new BeaconError(
      'OTHER_CHAIN',
      'this process is already running with a different preset: restart it for this chain',
      {
        base,
      },
    )
  }

  setActivePreset(base as PresetName, overrides)
  applied = fingerprint
}

function readPreset(spec: ChainSpec): ReturnType<typeof presetFromJson> {
  try {
    return presetFromJson({ ...spec.values })
  } catch (error) {
    throw new BeaconError(
      'MALFORMED',
      `the beacon node's spec holds a preset value that is not a number`,
      {},
      { cause: error },
    )
  }
}
