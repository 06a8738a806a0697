/** Writes `options` as NUT's drivers read them. */
import { sortedEntries } from '../shared/collections.ts'
import type { UpsService } from './schema.ts'

type DriverOptions = NonNullable<UpsService['options']>

/**
 * NUT turns a flag on whatever its value. These are the flags of main_arg() in drivers/main.c, and the names that the
 * drivers of NUT 2.8.0 to 2.8.5 declare with VAR_FLAG. Other options, such as synchronous, take "no" as a value.
 */
const flags = `allow_duplicates allow_killpower allow_shutdown battery_voltage_reports_one_pack cs debug_pkt_data
  debug_pkt_hwinfo debug_pkt_raw disable_fix_report_desc do_convert_deci dumbterm explore fake_lowbatt flash ignorelb
  ignoresab interruptonly lbrb_log_delay_without_calibrating localcalculation maxreport nobt nohang nolock nooutstats
  norating noscanlangid notransferoids novendor nowarn_noimp oldmac onlinedischarge onlinedischarge_calibration
  onlinedischarge_onbattery pollonly powercom_sdcmd_byte_order_fallback powercom_sdcmd_discrete_delay powerup
  repeater_disable_strict_start reset_to_default silent status_only stayoff subscribe symmetrathreephase testing
  use_crlf use_pre_lf wait winhid`.split(/\s+/)

/** Sorted by name. A flag has the value null, and is left out if it is off. */
export function listDriverOptions(options: DriverOptions): readonly { name: string; value: string | null }[] {
  return sortedEntries(options)
    .map(([name, value]) => [name, spellValue(name, value)] as const)
    .filter(([name, value]) => value !== false && !isFlagOff(name.toLowerCase(), String(value)))
    .map(([name, value]) => ({ name, value: value === true ? null : String(value) }))
}

function spellValue(name: string, value: DriverOptions[string]): DriverOptions[string] {
  // It looks like a flag, but needs a value.
  if (/^synchronous$/i.test(name) && typeof value === 'boolean') return value ? 'yes' : 'no'

  // NUT compares an ID with four hexadecimal digits, so another spelling matches no device.
  const digits = /^(?:vendor|product)id$/i.test(name) ? /^(?:0x)?([\da-f]{1,4})$/i.exec(String(value))?.[1] : undefined
  return digits?.padStart(4, '0') ?? value
}

/** belkinunv's "wait" also takes a battery level. */
function isFlagOff(name: string, value: string): boolean {
  return flags.includes(name) && (/^(?:off|no|false)$/i.test(value) || (value === '0' && name !== 'wait'))
}
