// Ways in which the final Heze could differ from the draft. Import this module only after Lodestar's preset is set.
import { ContainerType, ProgressiveContainerType, ProgressiveListCompositeType, type Type } from '@chainsafe/ssz'
import { ssz } from '#ethereum/ssz.ts'

const { heze } = ssz

/** A container of the draft, and the type of the field that the final fork appends to it. */
export type Change = { readonly container: Type<unknown>; readonly field: Type<unknown> }

export const HEZE_CHANGES = {
  'a further state field': { container: heze.BeaconState, field: ssz.Epoch },
  'a further body field': { container: heze.BeaconBlockBody, field: ssz.Root },
  'a further request list': { container: heze.ExecutionRequests, field: heze.BuilderPQRegistrationRequests },
  'a longer registration': { container: heze.ValidatorPQRegistration, field: ssz.Uint16 },
  'a longer registration request': { container: heze.ValidatorPQRegistrationRequest, field: ssz.Uint16 },
} as const satisfies Readonly<Record<string, Change>>

/** Returns a type of the draft as the final fork has it. That is the same object if the change does not affect it. */
export function applyChange(type: Type<unknown>, change: Change): Type<unknown> {
  if (type instanceof ProgressiveListCompositeType) {
    const element = applyChange(type.elementType, change)
    return element === type.elementType ? type : new ProgressiveListCompositeType(element as typeof type.elementType)
  }

  if (!(type instanceof ContainerType || type instanceof ProgressiveContainerType)) return type

  const isExtended = type === change.container
  const entries = Object.entries<Type<unknown>>(type.fields).map(([name, field]) => [name, applyChange(field, change)])
  if (!isExtended && entries.every(([name, field]) => field === type.fields[String(name)])) return type

  const fields = { ...Object.fromEntries(entries), ...(isExtended && { added: change.field }) }
  if (type instanceof ContainerType) return new ContainerType(fields)
  return new ProgressiveContainerType(fields, [...type.activeFields.toBoolArray(), ...(isExtended ? [true] : [])])
}

/** Converts the SSZ of a value of the draft into that of the final fork. The new field gets its default value. */
export function convert(bytes: Uint8Array, type: Type<unknown>, change: Change): Uint8Array {
  const changed = applyChange(type, change)
  return changed === type ? bytes : changed.serialize(addDefaults(changed, type.deserialize(bytes)))
}

function addDefaults(type: Type<unknown>, value: unknown): unknown {
  if (value === undefined) return type.defaultValue()
  if (type instanceof ProgressiveListCompositeType)
    return (value as readonly unknown[]).map((entry) => addDefaults(type.elementType, entry))
  if (!(type instanceof ContainerType || type instanceof ProgressiveContainerType)) return value

  const fields = Object.entries<Type<unknown>>(type.fields)
  return Object.fromEntries(fields.map(([name, field]) => [name, addDefaults(field, Object(value)[name])]))
}
