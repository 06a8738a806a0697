import { isHostSelected, serviceDefinition, type Host, type Lab } from '../../renderer.ts'

type SysctlDefinition = { readonly forwarding?: readonly string[]; readonly values?: Readonly<Record<string, object>> }

const enablingLines = {
  4: /^[^#;\n]*(?:ip_forward|ipv4.conf.all.forwarding)[ "=:]+1/m,
  6: /^[^#;\n]*ipv6.conf.all.forwarding[ "=:]+1/m,
}

/** Whether the lab turns forwarding on for this node, in services/sysctl.yaml or in a custom file. */
export function hasIpForwarding(lab: Lab, node: Host, family: 4 | 6): boolean {
  const { forwarding = [], values = {} } = serviceDefinition<SysctlDefinition>(lab, 'sysctl') ?? {}
  const textsBySelector = [
    ...Object.entries(values).map(([selector, variables]) => [selector, JSON.stringify(variables)] as const),
    ...Object.entries(lab.files).map(([path, text]) => [path.replace(/\/.*/, ''), text] as const),
  ]
  const selectors = textsBySelector.filter(([, text]) => enablingLines[family].test(text)).map(([selector]) => selector)
  return isHostSelected(node, [...forwarding, ...selectors])
}
