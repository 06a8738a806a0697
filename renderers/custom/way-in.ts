/** A person's own files that leave the deployer no way in: sshd that listens elsewhere or wants somebody else, a firewall in between. */
import { hostsOf, isMeant, mistake, servicePlace, type Finding, type Host, type Lab, type Place } from '../renderer.ts'
import { isSshdFile, sshdLines } from '../shared/formats/sshd-lines.ts'
import { sshdLockOuts } from '../shared/sshd-lock-outs.ts'
import { TemplateError } from '../shared/templates/template.ts'
import { filtersInput, turnsAway } from './nft.ts'
import { layers, pathOf, textOf, type AskedItem } from './settings.ts'
import type { CustomService } from './schema.ts'

/** One file on one host, and the place that asks for it. */
interface Placed {
  readonly path: string
  readonly kind: Kind
  readonly text: string
  readonly at: Place
}

/** Each finding once, for the first host that it is about. */
export function wayInProblems(lab: Lab, service: CustomService): readonly Finding[] {
  const found = Object.values(lab.hosts).flatMap((host) => {
    const files = filesOn(lab, host, service)
    return [...sshdProblems(lab, host, files), ...firewallProblems(lab, host, files), ...keyProblems(lab, host, files)]
  })
  const places = new Set<string>()
  const once = found.filter(({ rule, at }) => {
    const key = JSON.stringify([rule, at])
    return !places.has(key) && places.add(key)
  })
  return [...layerProblems(lab, service), ...once]
}

function filesOn(lab: Lab, host: Host, service: CustomService): readonly Placed[] {
  return Object.entries(service).flatMap(([name, item]) =>
    isMeant(host, item.hosts) ? filesOf(lab, host, name, item) : [],
  )
}

/** What cannot be rendered is a problem that is named already. */
function filesOf(lab: Lab, host: Host, name: string, item: AskedItem): readonly Placed[] {
  return item.files.flatMap((asked, index) => {
    const path = pathOf(asked)
    const kind = kindOf(path)
    if (kind === null) return []
    try {
      return [
        {
          path,
          kind,
          text: textOf(lab, host, name, asked)
            .filter((piece) => typeof piece === 'string')
            .join(''),
          at: servicePlace('custom', name, 'files', index),
        },
      ]
    } catch (cause) {
      if (cause instanceof TemplateError) return []
      throw cause
    }
  })
}

type Kind = 'sshd' | 'keys' | 'sudoers' | 'firewall' | 'interfaces'

/** What a file has to do with who comes in; null: nothing. */
function kindOf(path: string): Kind | null {
  if (isSshdFile(path)) return 'sshd'
  if (/\/\.ssh\/authorized_keys2?$/.test(path)) return 'keys'
  if (/^\/etc\/sudoers(?:\.d\/[^/]+)?$/.test(path)) return 'sudoers'
  if (/^\/etc\/nftables(?:\.conf|\.d\/[^/]+)$/.test(path)) return 'firewall'
  if (/^\/etc\/(?:network\/interfaces(?:\.d\/[^/]+)?|systemd\/network\/[^/]+)$/.test(path)) return 'interfaces'
  return null
}

/** The layer that a file is of, whatever its item says; null where that is for a person to say. */
function layerOf({ kind, text }: Placed): 'access' | 'interfaces' | null {
  if (kind === 'interfaces') return 'interfaces'
  return kind !== 'firewall' || filtersInput(text) ? 'access' : null
}

/** What decides who comes in goes to one host first and is watched: by its layer. */
function layerProblems(lab: Lab, service: CustomService): readonly Finding[] {
  return Object.entries(service).flatMap(([name, item]) => {
    const files = hostsOf(lab, item.hosts).flatMap((host) => filesOf(lab, host, name, item))
    const file = files.find((each) => layers[item.layer] < layers[layerOf(each) ?? item.layer])
    if (file === undefined) return []
    const at = servicePlace('custom', name, 'layer')
    const message = `${file.path} decides who can connect to the host, and "${name}" has the layer "${item.layer}"`
    const help = `write "layer: ${layerOf(file)}": such files go to one host first, alone, and quorate has to be able to connect again`
    return [mistake('access-layer', at, message, help)]
  })
}

/** The deployer's own key is nowhere in the lab; but where there is none at all, there is not his either. */
function keyProblems({ management: { user } }: Lab, host: Host, files: readonly Placed[]): readonly Finding[] {
  const home = user === 'root' ? '/root' : `/home/${user}`
  return files.flatMap(({ path, text, at }) => {
    const isKey = /^[^#\n]*\b(?:ssh-|ecdsa-sha2-|sk-ssh-|sk-ecdsa-)\S+ [A-Za-z0-9+/]{40}/m
    if (path !== `${home}/.ssh/authorized_keys` || isKey.test(text)) return []
    const message = `with ${path}, no key may log in to ${host.name} as ${user}, and quorate logs in with one`
    return [mistake('no-key', at, message, 'add the public key that quorate uses')]
  })
}

function sshdProblems(lab: Lab, host: Host, files: readonly Placed[]): readonly Finding[] {
  const lines = sshdLines(files.filter(({ kind }) => kind === 'sshd'))
  return sshdLockOuts(lab, host, lines).map(({ severity = 'error' as const, rule, line: { path }, what, help }) => ({
    ...mistake(rule, placeOf(files, path), `with ${path} sshd on ${host.name} ${what}`, help),
    severity,
  }))
}

function firewallProblems({ management }: Lab, host: Host, files: readonly Placed[]): readonly Finding[] {
  return files
    .filter(({ kind }) => kind === 'firewall')
    .flatMap(({ path, text, at }) => {
      const shut = [management.port, ...(management.otherPorts ?? [])].flatMap((port) => {
        const rule = turnsAway(text, port)
        return rule === null ? [] : [{ port, rule }]
      })
      const first = shut[0]
      if (first === undefined) return []
      const message = `with ${path}, ${host.name} accepts no connection on port ${first.port}, which quorate uses: "${first.rule}"`
      return [mistake('firewall-port', at, message, `add before it: "tcp dport ${first.port} accept"`)]
    })
}

function placeOf(files: readonly Placed[], path: string): Place {
  return files.find((file) => file.path === path)?.at ?? servicePlace('custom')
}
