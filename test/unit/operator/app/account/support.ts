import { rmSync } from 'node:fs'
import type { TestContext } from 'node:test'
import { presentMainnet } from '../../../../support/chain/spec-server.ts'
import { folderWithPassword } from '../../../../support/passwords.ts'

/** Starts a beacon node of mainnet, and makes a folder with a password. Both are gone after the test. */
export async function startMainnet(
  t: TestContext,
): Promise<ReturnType<typeof folderWithPassword> & { readonly beaconUrl: string }> {
  const made = folderWithPassword()
  const beacon = presentMainnet()
  await beacon.start()
  t.after(async () => {
    await beacon.stop()
    rmSync(made.folder, { recursive: true })
  })
  return { ...made, beaconUrl: beacon.url }
}
