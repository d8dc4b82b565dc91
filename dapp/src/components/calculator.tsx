import { type Signal, useSignal } from '@preact/signals'
import { useId } from 'preact/hooks'
import { BASELINE } from '#client/economics/assumptions.ts'
import { computeCustodyGb, estimateColumns } from '#client/economics/custody.ts'
import { type ModelParameters, toModelNetwork } from '#client/economics/network.ts'
import {
  computeExcessEarnings,
  computeExcessReturn,
  computeFirstYearShare,
  computeYearlyResult,
  getMaxStakerLeverage,
} from '#client/economics/producer.ts'
import type { Network } from '#client/network.ts'
import type { Overview } from '#client/reads/queries.ts'
import { isLocalChain } from '#common/local-chain.ts'
import { isBondLost } from '../dust.ts'
import { formatPercent } from '../format.ts'
import type { SourceManifest } from '../source-manifest.ts'
import { Chart } from './chart.tsx'
import { Fact } from './fact.tsx'

declare const SOURCE: SourceManifest

/**
 * On a local chain, terms last minutes and a yearly result would be meaningless. Mainnet's parameters are used there.
 */
function getModelParameters({ chainId, parameters }: Network): ModelParameters {
  if (!isLocalChain(chainId)) return parameters
  return Object.fromEntries(
    Object.entries(SOURCE.parameters.mainnet ?? {}).map(([name, text]) => [name, BigInt(text)]),
  ) as ModelParameters
}

type SliderProps = {
  readonly label: string
  readonly value: Signal<number>
  readonly range: readonly [min: number, max: number, step: number]
  readonly shown: string
}

function Slider({ label, value, range: [min, max, step], shown }: SliderProps) {
  const id = useId()
  return (
    <div class="slider">
      <div class="row">
        <label for={id}>{label}</label>
        <span class="number">{shown}</span>
      </div>
      <input
        id={id}
        type="range"
        min={min}
        max={max}
        step={step}
        value={value.value}
        aria-valuetext={shown}
        onInput={({ currentTarget }) => {
          value.value = currentTarget.valueAsNumber
        }}
      />
    </div>
  )
}

const formatEther = (amount: number): string => `${amount.toFixed(3)} ETH`.replace('-', '−')

/** Shows what producers earn in a year, by the model that the documents use. */
export function Calculator({ network, overview }: { readonly network: Network; readonly overview: Overview }) {
  const model = toModelNetwork(getModelParameters(network))
  const maxLeverage = Math.floor(getMaxStakerLeverage(model))
  const currentLeverage =
    overview.bonds === 0n ? 0 : Number(overview.totalAssets - overview.bonds) / Number(overview.bonds)
  const producers = useSignal(1)
  const leverage = useSignal(Math.min(maxLeverage, Math.floor(currentLeverage)))
  const rewards = useSignal(BASELINE.rewards * 100)
  const gasPrice = useSignal(BASELINE.gasPrice)
  const stake = { bond: producers.value * model.bond, leverage: leverage.value }
  const conditions = { rewards: rewards.value / 100, gasPrice: gasPrice.value }
  const { pay, staking, gas } = computeYearlyResult(model, stake, conditions)
  const formatWithApr = (amount: number) => `${formatEther(amount)}, ${formatPercent(amount / stake.bond)} APR`
  const curve = Array.from(
    { length: maxLeverage + 1 },
    (_, value) => [value, 100 * computeExcessReturn(model, { ...stake, leverage: value }, conditions)] as const,
  )
  return (
    <section class="card">
      <h2>What would you earn in a year?</h2>
      <div class="columns">
        <div class="stack">
          <Slider
            label="Producers"
            value={producers}
            range={[1, 25, 1]}
            shown={`${producers.value}, with ${stake.bond} ETH`}
          />
          <Slider
            label="Staked ETH per bonded ETH"
            value={leverage}
            range={[0, maxLeverage, 1]}
            shown={String(leverage.value)}
          />
          <Slider
            label="Validator APR"
            value={rewards}
            range={[1, 5, 0.01]}
            shown={formatPercent(conditions.rewards)}
          />
          <Slider label="Gas price" value={gasPrice} range={[0.1, 20, 0.1]} shown={`${gasPrice.value} gwei`} />
          <dl class="facts" aria-live="polite">
            <Fact name="Pay">{formatEther(pay)}</Fact>
            <Fact name="Bond rewards">{formatEther(staking)}</Fact>
            <Fact name="Gas">{formatEther(-gas)}</Fact>
            <Fact name={<strong>Total</strong>}>
              <strong>{formatWithApr(pay + staking - gas)}</strong>
            </Fact>
            <Fact name="Above liquid staking">{formatWithApr(computeExcessEarnings(model, stake, conditions))}</Fact>
          </dl>
        </div>
        <div class="stack">
          <Chart
            title="APR above liquid staking, in %, by staked ETH per bonded ETH"
            points={curve}
            formatX={String}
            markerX={leverage.value}
          />
          <p class="note">
            {isBondLost({ bond: overview.bonds })
              ? 'This network currently has no bonds.'
              : `This network currently has ${currentLeverage.toFixed(1)} ETH staked per bonded ETH.`}
            {isLocalChain(network.chainId) && ' It is a local network, so the model uses mainnet’s parameters.'}
          </p>
          <p class="note">
            This is a model of a large network in which nothing is slashed, not a promise. In a small network gas can
            take all the pay. A newcomer gets some {Math.round(100 * computeFirstYearShare(model))}% of the pay in its
            first year. Hardware, taxes and CDT are not included. Expect your beacon node to store about{' '}
            {computeCustodyGb(estimateColumns(model, stake).peak)} GB of blob data within a year.
          </p>
        </div>
      </div>
    </section>
  )
}
