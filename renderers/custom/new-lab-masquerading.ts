import type { Renderer } from '../renderer.ts'

const path = '/etc/nftables.conf'

/**
 * Generates the masquerading rules for a new lab. Guest addresses are not routable on the internet, so their traffic
 * leaves with the node's address.
 */
export const masqueradingRulesForNewLab: NonNullable<Renderer['routing']> = (network, outside) => ({
  service: {
    masquerade: {
      title: 'Guests reach the internet through the node that is the router',
      hosts: ['nodes'],
      layer: 'router',
      files: [path],
      packages: { nftables: '/usr/sbin/nft' },
      check: [{ title: 'nftables accepts the ruleset', run: ['nft', '-c', '-f', path] }],
      onChange: ['enable', 'start', 'reload'].map((act) => ({ unit: 'nftables.service', do: act })),
      probe: [
        {
          title: "the guests' network is masqueraded",
          run: ['nft', 'list', 'table', 'ip', 'quorate_router'],
          stdout: 'masquerade',
        },
      ],
    },
  },
  files: { [`nodes${path}.njk`]: masqueradeRuleset(network, outside) },
})

function masqueradeRuleset(network: string, outside: string): string {
  const subnet = `{{ lab.networks.${network}.subnets[0] }}`
  return `#!/usr/sbin/nft -f
# One table of its own, replaced in one transaction: tables of others stay.
table ip quorate_router
delete table ip quorate_router
table ip quorate_router {
  chain postrouting {
    type nat hook postrouting priority srcnat;
    ip saddr ${subnet} ip daddr != ${subnet} oifname "{{ lab.networks.${outside}.bridge or host.addresses.${outside}.port }}" masquerade
  }
}
`
}
