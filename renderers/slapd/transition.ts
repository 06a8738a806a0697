import type { PerHost, RolloutTransition } from '../renderer.ts'
import type { SlapdSettings } from './settings.ts'

/** ldapsearch prints a DN with non-ASCII characters in base64, which hides the base DN from a replacement. */
const decodeNamesCommand = String.raw`sed -i.old -E -e 's#^(dn|member|uniqueMember):: ([A-Za-z0-9+/=]+)$#printf "\1: %s" "$(echo \2 | base64 -d)"#e'`

/**
 * Changes are rolled out one server at a time. A change is refused if the primary would start with an empty directory,
 * because clients would trust the empty result. For example, a Proxmox VE realm may remove all users that have
 * vanished. An existing replica is allowed to become the primary.
 */
export function slapdRolloutStrategy(before: PerHost<SlapdSettings>, after: PerHost<SlapdSettings>): RolloutTransition {
  const [previous, next] = [Object.values(before)[0], Object.values(after)[0]]
  if (
    previous === undefined ||
    next === undefined ||
    (previous.base === next.base && before[next.main] !== undefined)
  ) {
    return { kind: 'rolling' }
  }
  const isRenamed = previous.base !== next.base
  const description = isRenamed
    ? `the base DN changes from ${previous.base} to ${next.base}`
    : `the primary server changes from ${previous.main} to ${next.main}`
  const manual = [
    `On ${previous.main}: ldapsearch -LLL -o ldif-wrap=no -Q -Y EXTERNAL -H ldapi:/// -b ${previous.base} >people.ldif`,
    ...(isRenamed ? [`${decodeNamesCommand} -e 's/${previous.base}/${next.base}/g' people.ldif`] : []),
    ...(previous.main === next.main ? [] : [`copy people.ldif to ${next.main}`]),
    'remove services/slapd.yaml from the lab, and run quorate deploy --apply',
    'add services/slapd.yaml again as it is now, and run quorate deploy --apply',
    `on ${next.main}, where errors for the base entry, ou=people and ou=groups are expected: ldapadd -c -Q -Y EXTERNAL -H ldapi:/// -f people.ldif`,
  ].join('; ')
  return { kind: 'refuse', why: `${description}, so the directory would be empty`, manual }
}
