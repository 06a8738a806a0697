/** A keepalived.conf that somebody wrote by hand → what a lab says without additions of quorate's, so that it writes a file that says the same. */
import type { Statement } from '../shared/formats/braces.ts'
import { keepalivedForm } from '../shared/formats/keepalived-form.ts'
import type { RunningHost } from '../renderer.ts'
import { argumentOf, statementsOf, type RunningInstance } from './running.ts'
import { path } from './settings.ts'

/** Whether its lines can be taken over: somebody wrote it, its form is known, and nothing in it may be a secret but the passwords of routers. */
export function isOwn({ name, files }: RunningHost, maySecret: (text: string) => boolean): boolean {
  const text = files[path]?.text ?? ''
  const all = statementsOf(text)
  const lines = [...linesBefore(all), ...all.filter(isInstance).flatMap(({ body }) => linesIn(body ?? []))]
  return !isQuorates(name, all) && keepalivedForm(text) !== null && !lines.some(maySecret)
}

/** As the template has it. */
function isQuorates(host: string, all: readonly Statement[]): boolean {
  const globals = all.find(({ text }) => text === 'global_defs')?.body?.map(({ text }) => text) ?? []
  const isUnicast = ({ body }: Statement) =>
    ['unicast_src_ip', 'garp_master_refresh'].every((word) => argumentOf(body ?? [], word) !== undefined)
  return (
    [`router_id ${host}`, 'enable_script_security', 'script_user root'].every((line) => globals.includes(line)) &&
    all.filter(isInstance).every(isUnicast)
  )
}

function isInstance({ text, body }: Statement): boolean {
  return body !== null && text.startsWith('vrrp_instance ')
}

/** What stands outside of the instances. */
export function linesBefore(all: readonly Statement[]): readonly string[] {
  return all.filter((one) => !isInstance(one)).flatMap(flat)
}

/** What the lab does not say of an instance by itself. */
export function linesIn(body: readonly Statement[]): readonly string[] {
  return body.filter(({ text }) => !said.test(text)).flatMap(flat)
}

const said =
  /^(?:(?:interface|virtual_router_id|priority|advert_int|down_timer_adverts|nopreempt|authentication|virtual_ipaddress)(?: .*)?|version 2|state (?!MASTER$).*)$/

function flat({ text, body }: Statement): readonly string[] {
  return body === null ? [text] : [`${text} {`, ...body.flatMap(flat), '}']
}

/** What instances are called, and their own lines by host. */
export function ownOf(instances: readonly RunningInstance[], name: string) {
  const called = instances[0]?.called ?? name
  const lines = instances.map(({ host, statements }) => [host, linesIn(statements)] as const)
  const options = Object.fromEntries(lines.filter(([, own]) => own.length > 0))
  return {
    ...(called === name ? {} : { instance: called }),
    ...(Object.keys(options).length === 0 ? {} : { options }),
  }
}
