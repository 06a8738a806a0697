/**
 * Adapts the example lab to simulated hosts. Unlike the demo, the benchmark keeps every probe and every watch period,
 * because they are part of what it times. Pure.
 */
import type { Probe } from '../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { substituteGuestSources } from '../rehearsal/adapt-rendering.ts'
import { mapHostBundles } from '../simulator/bundles.ts'
import { omitLabCommands } from '../simulator/skip-lab-commands.ts'

const servicesWithoutTestDouble = ['k3s', 'prometheus']

/**
 * Guests need no download, and the probes of daemons that have no test double run `true`. quorate creates a guest only if
 * it may install its packages, which a simulated host already has. Of the lab's own commands, only those for the test
 * double of nft stay.
 */
export function adaptRenderingToTestDoubles(rendering: LabRendering): LabRendering {
  const simulated = omitLabCommands(rendering, ['custom'], ([program]) => program === 'nft')
  return substituteGuestSources({ ...mapHostBundles(simulated, adaptBundle), packages: 'install' })
}

function adaptBundle(bundle: HostConfigBundle): HostConfigBundle {
  const parts = bundle.parts.map((part) =>
    servicesWithoutTestDouble.includes(part.service)
      ? { ...part, check: part.check.map(adaptProbe), probe: part.probe.map(adaptProbe) }
      : part,
  )
  const groups = bundle.groups.map((group) =>
    servicesWithoutTestDouble.some((service) => group.id.startsWith(service))
      ? { ...group, agree: [], members: group.members.map((member) => ({ ...member, up: member.up.map(adaptProbe) })) }
      : group,
  )
  return { ...bundle, parts, groups }
}

function adaptProbe(probe: Probe): Probe {
  if (probe.run[0] === 'systemctl') return probe
  const { stdout: _stdout, ...rest } = probe
  return { ...rest, run: ['true'], exit: [0] }
}
