import { render } from 'preact'
import { App } from './app.tsx'
import { followTransactions } from './follow.ts'
import { startPolling } from './state.ts'
import { protectTextNodes } from './text-nodes.ts'
import { connectOnly } from './wallet.ts'

async function mount(page: HTMLElement): Promise<void> {
  if (page.hasAttribute('data-status-only')) {
    const { OperatorPage } = await import('./screens/operator.tsx')
    return render(<OperatorPage />, page)
  }

  if (window.top !== window) {
    // Prevents clickjacking. `frame-ancestors` would too, but it needs a header, which not every web host can set.
    page.append('Open Pools works only in its own window, or as a Safe app.')
    if (window.top !== window.parent) return

    const { connectToParentSafe } = await import('./safe.ts')
    await connectOnly(await connectToParentSafe())
    page.replaceChildren()
  }

  render(<App />, page)
  followTransactions()
  await startPolling()
}

protectTextNodes()

const page = document.getElementById('page')
if (page !== null) void mount(page)
