/** A checkout for tests that have no git repository. */
import type { Checkout } from '../../scripts/lib/bundle/revisions/checkout.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'

/** Has every commit in its history, and renders each of them as `rendering`. */
export function fakeCheckout(rendering: LabRendering | null = null): Checkout {
  return {
    commit: 'c'.repeat(40),
    deployed: null,
    relate: () => Promise.resolve('behind'),
    isCoveredByRef: () => Promise.resolve(false),
    hasChangedFile: () => Promise.resolve(false),
    listChangedDestroyKeys: () => Promise.resolve([]),
    isShallow: () => Promise.resolve(false),
    render: () => Promise.resolve(rendering),
  }
}

/** Lacks every commit. */
export const outdatedCheckout: Checkout = { ...fakeCheckout(), relate: () => Promise.resolve('unknown') }
