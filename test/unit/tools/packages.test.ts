import assert from 'node:assert/strict'
import { it } from 'node:test'
import root from '../../../package.json' with { type: 'json' }
import example from '../../../sdk/examples/package.json' with { type: 'json' }
import sdk from '../../../sdk/package.json' with { type: 'json' }

// The tests link these projects' dependencies from the root, so only the root's versions are ever tested.
const tested: Readonly<Record<string, string>> = { ...root.dependencies, ...root.devDependencies }

it('the published package has the project’s version, and its ranges start at the tested versions', () => {
  assert.equal(sdk.version, root.version)
  for (const [name, range] of Object.entries({ ...sdk.dependencies, ...sdk.peerDependencies }))
    assert.equal(range, `^${tested[name]}`, name)
})

it('the example installs this version of the package, and the tested versions of the others', () => {
  const { 'open-pools-client': archive, ...others } = example.devDependencies
  assert.equal(archive, `file:../../cache/client/${sdk.name}-${sdk.version}.tgz`)
  for (const [name, version] of Object.entries(others)) assert.equal(version, tested[name], name)
})
