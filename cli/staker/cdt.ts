import type { Command } from 'commander'
import { claimCdt, emitted, lockCdt, unlockCdt } from '../../client/actions.ts'
import { ethText, exactEth } from '../../client/amounts.ts'
import { latest } from '../../client/network.ts'
import { type CdtPosition, cdtPositions, overview } from '../../client/queries.ts'
import { parseAddress, parseAmount, walletKeyFile, walletPasswordFile } from '../support/flags.ts'
import {
  connect,
  connectWallet,
  costText,
  receiptData,
  StakerError,
  say,
  send,
  type WalletFlags,
  withConnection,
  withWallet,
} from './connection.ts'
import { ownerOf } from './money.ts'
import { parseNumber } from './request-text.ts'

type PositionFlags = WalletFlags & { readonly position: bigint }
type UnlockFlags = PositionFlags & { readonly amount: bigint }

/** Adds `stake cdt`. Holders of CDT lock it, and get a part of the fee. */
export function addCdtCommands(program: Command): void {
  const cdt = program.command('cdt').description('lock CDT, and earn a part of the fee by amount and time')
  withWallet(cdt.command('lock').description('lock CDT as a new position'))
    .requiredOption('--amount <cdt>', 'amount of CDT', parseAmount)
    .action(lock)
  withConnection(cdt.command('earned').description("an account's locked CDT, and what it has earned"))
    .option('--address <address>', 'whose; otherwise that of the key file', parseAddress)
    .addOption(walletKeyFile())
    .addOption(walletPasswordFile())
    .action(showEarned)
  withWallet(cdt.command('claim').description('get what a position has earned, in bETH'))
    .requiredOption('--position <id>', 'its number', parseNumber)
    .action(claim)
  withWallet(cdt.command('unlock').description('get CDT back, with what the position has earned'))
    .requiredOption('--position <id>', 'its number', parseNumber)
    .requiredOption('--amount <cdt>', 'amount of CDT; the rest stays locked', parseAmount)
    .action(unlock)
}

async function lock(flags: WalletFlags & { readonly amount: bigint }): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const held = await (await latest(network)).ask<bigint>('cdt', 'balanceOf', wallet.address)
  if (flags.amount > held) throw new StakerError('NOTHING_HELD', `${wallet.address} holds ${exactEth(held)} CDT: that is all it can lock`)
  const [allow, enter] = lockCdt(network, flags.amount)
  await send(wallet, allow)
  const receipt = await send(wallet, enter)
  const [positionId] = emitted(network, receipt, ['cdtStaking', 'Locked', 'positionId'])
  const sentence = `locked ${exactEth(flags.amount)} CDT as position ${positionId}; "stake cdt earned" tells what it earns ${costText(receipt)}`
  say(flags, sentence, { positionId, amount: flags.amount, ...receiptData(receipt) })
}

async function showEarned(flags: Parameters<typeof ownerOf>[0]): Promise<void> {
  const address = ownerOf(flags)
  const network = await connect(flags)
  const moment = await latest(network)
  const positions = await cdtPositions(moment, await overview(network, moment), address)
  say(flags, positions.length === 0 ? `${address} has locked no CDT` : positions.map(positionText), { address, positions })
}

const positionText = ({ id, amount, earned, unlockableAt }: CdtPosition): string =>
  `position ${id}: ${exactEth(amount)} CDT, has earned ${ethText(earned)}, locked until ${new Date(unlockableAt * 1_000).toISOString()}`

async function claim(flags: PositionFlags): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const receipt = await send(wallet, claimCdt(network, flags.position))
  const [shares = 0n] = emitted(network, receipt, ['cdtStaking', 'Claimed', 'shares'])
  const found = shares === 0n ? 'had earned nothing yet' : 'has paid what it had earned, in bETH'
  const sentence = `position ${flags.position} ${found} ${costText(receipt)}`
  say(flags, sentence, { positionId: flags.position, shares, ...receiptData(receipt) })
}

async function unlock(flags: UnlockFlags): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const receipt = await send(wallet, unlockCdt(network, flags.position, flags.amount))
  const sentence = `unlocked ${exactEth(flags.amount)} CDT of position ${flags.position} ${costText(receipt)}`
  say(flags, sentence, { positionId: flags.position, amount: flags.amount, ...receiptData(receipt) })
}
