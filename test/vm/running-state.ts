import type { Server } from './server.ts'

const commands = {
  addresses: 'ip -brief address',
  routes: 'ip -4 route show table all; ip -6 route show table all',
  sysctl: 'sysctl vm.swappiness net.ipv4.conf.all.arp_ignore',
  ruleset: 'nft --stateless list ruleset',
}

/** Returns the kernel's network and sysctl state as one text for comparison. It is read over the serial console. */
export async function readKernelState(server: Server): Promise<string> {
  // A new IPv6 address gets its route only after duplicate address detection.
  await server.console('while ip -6 address show tentative up | grep -q inet6; do sleep 1; done')
  const sections = Object.entries(commands).map(([title, command]) => `echo "# ${title}"; ${command}`)
  return await server.console(sections.join('\n'))
}

export const omitRuleset = (state: string): string => state.replace(/# ruleset[^]*/, '')
