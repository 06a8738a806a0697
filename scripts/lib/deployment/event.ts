/** What a deployment tells while it runs; printing is somebody else's. */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import type { Rollout } from '../rollout/rollout.ts'

export type Phase = 'staged' | 'validated' | 'gated' | 'armed' | 'activated' | 'probed' | 'confirmed'

/** Steps that are carried out as one with the first of them. */
type Also = readonly number[]

export type Event =
  | { readonly kind: 'lease'; readonly hosts: readonly string[]; readonly fence: number; readonly seconds: number }
  | {
      readonly kind: 'inspected'
      readonly hosts: readonly string[]
      readonly away: readonly string[]
      readonly drifted: number
    }
  | { readonly kind: 'recovered'; readonly host: string; readonly detail: string }
  /** A guest is made, started or stopped. */
  | { readonly kind: 'guest'; readonly host: string; readonly detail: string }
  /** A host made a key pair of its own. `fingerprint`: "SHA256:…", of the public half. */
  | { readonly kind: 'made'; readonly host: string; readonly key: Id; readonly fingerprint: string }
  /** Packages that services need: what apt says while it installs them. */
  | { readonly kind: 'installing'; readonly host: string; readonly detail: string }
  | { readonly kind: 'planned'; readonly rollout: Rollout; readonly steps: number }
  | {
      readonly kind: 'phase'
      readonly step: number
      readonly also?: Also
      readonly steps: number
      readonly hosts: readonly string[]
      readonly phase: Phase
      readonly detail: string
      readonly takingBack: boolean
    }
  | {
      readonly kind: 'failed'
      readonly step: number
      readonly also?: Also
      readonly steps: number
      readonly hosts: readonly string[]
      readonly why: string
    }
  | {
      readonly kind: 'reverted'
      readonly step: number
      readonly also?: Also
      readonly steps: number
      readonly host: string
      readonly detail: string
    }
  /** Bytes that were not ours were replaced, and are kept on the host. */
  | { readonly kind: 'kept'; readonly host: string; readonly path: string; readonly at: string }
  /** HA was disarmed for a step, or is armed again after it. */
  | {
      readonly kind: 'ha'
      readonly step: number
      readonly also?: Also
      readonly steps: number
      readonly ha: 'disarmed' | 'armed-again'
      readonly detail: string
    }
  /** Something that needs attention, but does not stop the run. */
  | { readonly kind: 'warning'; readonly detail: string }
  | { readonly kind: 'waiting'; readonly detail: string }
  | { readonly kind: 'done'; readonly detail: string }

/** Called in the order in which things happen. */
export type Report = (event: Event) => void
