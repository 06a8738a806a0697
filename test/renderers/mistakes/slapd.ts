import { visited } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { slapd } from './patches.ts'

export const slapdMistakes: readonly Mistake[] = [
  ['error directory-without-address', [visited, slapd('network: lan')], /people1 .* no IPv4 address in/],
  ['error unknown-host', [visited, slapd('hosts: [peple1, people2]')], /no group "peple1"/],
  ['error unknown-network', [visited, slapd('network: iner')], /no network "iner"/],
]
