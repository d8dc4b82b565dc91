import type { Root } from '#common/ids.ts'
import { slotsToMs } from '#ethereum/spec/slots.ts'
import type { OpenedDealing } from '../ports/ceremony.ts'
import { countDealings, listDealers, type PublicContext } from '../protocol/dkg/dealing.ts'
import type { Choice } from '../protocol/dkg/result.ts'
import { getWaits, listMemberIndices, type Waits } from './attempts.ts'
import { findChosen, prepareAgreement } from './choice.ts'
import { trackEarlyJoins } from './early-joins.ts'
import { postShareProof } from './publish.ts'
import { type AttemptRun, sleepSlots, waitForEnd, waitForMembers, waitForSlots } from './run.ts'
import type { Candidate } from './session.ts'

type SharingRun = AttemptRun & {
  readonly context: PublicContext
  readonly waits: Waits
  /** Resolves when enough drawn members have joined. The waits count from then on. */
  readonly gathered: Promise<void>
}

/** What this member knows about each dealing, by the dealing's hash. */
type Findings = {
  readonly shares: Map<Root, OpenedDealing['share']>
  /** The dealings whose complaint window is over. */
  readonly windowEnded: Set<Root>
}

/**
 * Runs the first half of a ceremony, which gives the newly drawn cluster its shares of a new key, or in a rotation of
 * the pool's existing key (docs/dkg.md). `publish` runs the second half.
 *
 * 1. join: each member announces a one-time encryption key, its join key.
 * 2. deal: each dealer splits a secret, and broadcasts a dealing with one encrypted share for each drawn member.
 * 3. verify: each drawn member decrypts its shares, and complains about bad ones.
 * 4. agree: the drawn members pick a threshold of dealings by QBFT.
 * 5. result: each combines its shares of these dealings, and proves that it holds the new share.
 *
 * Never resolves.
 * @throws The signal's reason.
 */
export async function makeShares(run: AttemptRun): Promise<never> {
  const { ports, ceremony, session, signal } = run
  const isDealer = await join(run)
  const context = await session.board.until(() => session.blame.getContext(), signal)
  const waits = getWaits(ports.contracts.parameters, ports.beacon.spec.slotsPerEpoch)
  // `listJoined` also counts a member that has signed two different joins. Otherwise that member could send its second
  // join after the others have dealt, and a node that arrives late would never count enough joins to proceed.
  const gathered = waitForMembers(run, () => session.listJoined())
  const sharing = { ...run, context, waits, gathered }
  const parts: Promise<unknown>[] = [gathered]
  if (isDealer) parts.push(deal(sharing))

  if (ceremony.context.receiver !== undefined) {
    const findings: Findings = { shares: new Map(), windowEnded: new Set() }
    parts.push(openDealings(sharing, findings), receiveShare(sharing, findings))
  }

  await Promise.all(parts)
  // Stay pending until the attempt is over, so that the caller's race with `publish` does not end here.
  return waitForEnd(run)
}

/**
 * Posts this producer's join, and returns whether it can deal. A producer in both clusters of a rotation has two member
 * indices, and posts a join with the same key for each. Its index in the current cluster is the one above
 * `context.size`.
 */
async function join({ ports, ceremony, session, signal }: AttemptRun): Promise<boolean> {
  const { context } = ceremony
  const { joinKey, proofs, currentPublicShares } = await ports.secrets.join(context)
  const isDealer =
    context.dealer !== undefined &&
    (context.current === undefined || session.blame.setCurrentPublicShares(currentPublicShares))

  if (context.dealer !== undefined && !isDealer) {
    // The rotation needs only t dealers, so it can succeed without this node.
    const { poolId: pool, drawId } = context
    ports.log.error('cannot deal in a rotation: this node has no share of the current cluster', { pool, drawId })
  }

  for (const { member, proof } of proofs) {
    const isCurrentSeat = member > context.size
    if (isCurrentSeat && !isDealer) continue
    signal.throwIfAborted()

    const statement = { kind: 'join', member, joinKey } as const
    const signature = await ports.operatorKey.sign({ kind: 'ceremony', context, statement })
    session.post({ ...statement, proof, publicShares: isCurrentSeat ? currentPublicShares : [], signature })
  }

  return isDealer
}

/** Deals to all drawn members that have joined by the end of the wait. */
async function deal(run: SharingRun): Promise<void> {
  const { ports, ceremony, session, progress, signal, waits } = run
  const { context } = ceremony
  await run.gathered
  progress.enter('join', slotsToMs(ports, waits.join))

  const haveAllJoined = (): true | undefined => {
    const missing = session.board.listMissing('join', listMemberIndices(context.size))
    if (progress.state.stage === 'join') progress.setWaitingFor(missing)
    return missing.length === 0 ? true : undefined
  }

  await waitForSlots(run, haveAllJoined, waits.join)

  const joins = await session.board.until(() => {
    const knownJoins = session.listJoins()
    return knownJoins.filter((join) => join !== null).length >= context.threshold ? knownJoins : undefined
  }, signal)
  if (progress.state.stage === 'join') progress.enter('deal')

  const statement = { kind: 'dealing', dealing: await ports.secrets.deal(context, joins) } as const
  signal.throwIfAborted()
  session.post({ ...statement, signature: await ports.operatorKey.sign({ kind: 'ceremony', context, statement }) })
}

/**
 * For each new dealing: forwards it, has the signer decrypt this member's share, and complains if the share is bad.
 * Also starts the dealing's complaint window, the time that other members get to complain before this member votes for
 * it.
 */
async function openDealings(run: SharingRun, { shares, windowEnded }: Findings): Promise<never> {
  const { ports, ceremony, session, signal, waits } = run
  const { context } = ceremony

  for (;;) {
    const next = await session.board.until(() => session.listCandidates().find(({ hash }) => !shares.has(hash)), signal)
    const { dealing, signature, possession, hash } = next
    // A dealer could withhold its dealing from the member whose share is bad, to prevent a complaint. So everybody
    // forwards it.
    if (dealing.dealer !== context.dealer) session.forwardDealing(dealing.dealer)

    const endWindow = (): void => {
      windowEnded.add(hash)
      session.board.notifyWaiters()
    }

    sleepSlots(run, waits.complaint).then(endWindow, () => undefined)

    const opened = await ports.secrets.open(context, { dealing, signature }, possession)
    signal.throwIfAborted()
    shares.set(hash, opened.share)

    if (opened.share !== 'good') {
      const producer = ceremony.members[dealing.dealer - 1]?.id
      ports.log.warn('a dealer did not give this member a valid share', {
        pool: context.poolId,
        drawId: context.drawId,
        producer,
        share: opened.share,
      })
    }

    if (opened.share === 'bad') {
      const statement = { kind: 'complaint', complaint: opened.complaint, about: hash } as const
      session.complain({ ...statement, signature: await ports.operatorKey.sign({ ...statement, context }) })
    }

    session.board.notifyWaiters()
  }
}

/** Agrees on the dealings, and gets this member its share of them. */
async function receiveShare(run: SharingRun, findings: Findings): Promise<void> {
  const { ports, ceremony, context, session, progress, signal, waits } = run
  const { board } = session
  const { shares, windowEnded } = findings
  const verified = (): readonly Candidate[] =>
    session.listCandidates().filter(({ hash }) => shares.get(hash) === 'good' && windowEnded.has(hash))
  const agree = prepareAgreement(run, { context, verified, early: trackEarlyJoins(run, run.gathered, waits.early) })
  /** Waits for the dealings of t dealers, or for the decision, which a late member may receive first. */
  const waitForDealers = (isCounted: (hash: Root) => boolean): Promise<true> =>
    board.until(() => {
      const dealers = new Set(
        session.listCandidates().flatMap(({ dealing, hash }) => (isCounted(hash) ? [dealing.dealer] : [])),
      )
      if (progress.state.stage === 'deal') progress.setWaitingFor(board.listMissing('dealing', listDealers(context)))
      return dealers.size >= countDealings(context) || session.agreement?.decision !== undefined ? true : undefined
    }, signal)

  await run.gathered
  // A member that also deals enters this stage in `deal`.
  if (ceremony.context.dealer === undefined) progress.enter('deal')
  await waitForDealers((hash) => shares.has(hash))
  progress.enter('verify', slotsToMs(ports, waits.complaint))
  await waitForDealers((hash) => windowEnded.has(hash))

  progress.enter('agree')

  const choice = await agree()
  session.choose(choice)
  progress.setQualifiedDealers(choice.map(({ dealer }) => dealer))

  const chosen = await board.until(() => findOpened(run, choice, findings), signal)

  if (chosen.some(({ hash }) => shares.get(hash) !== 'good')) {
    // The cluster has chosen a dealing without a good share for this member, whose join or complaint came too late.
    ports.log.warn('this member gets no share from the agreed dealings, so it cannot sign with their key', {
      pool: context.poolId,
      drawId: context.drawId,
    })
    return
  }

  progress.enter('result')

  const dealings = chosen.map(({ dealing, signature }) => ({ dealing, signature }))
  postShareProof(run, await ports.secrets.commit(ceremony.context, dealings, context.currentPublicShares))
}

/**
 * Returns the agreed dealings once this member has tried to decrypt its share of each. The cluster's decision is
 * binding, so a dealing is used even if its dealer has since been caught equivocating.
 */
function findOpened({ session }: SharingRun, choice: Choice, { shares }: Findings): readonly Candidate[] | undefined {
  return findChosen(
    choice,
    session.listCandidates().filter(({ hash }) => shares.has(hash)),
  )
}
