/** Derives the upkeep workflow's cron schedule from `upkeep.window`. Pure. */
import { warningFinding, labFile, type Finding } from '../../../renderers/renderer.ts'
import {
  isInMaintenanceWindow,
  parseMaintenanceWindow,
  type MaintenanceWindow,
} from '../procedures/upkeep/maintenance-window.ts'

export const upkeepWorkflowPath = '.github/workflows/upkeep.yml'

/** The schedule of the weekly run that reports pending updates without installing them. */
const reportCron = '37 6 * * 1'
const marker = /^( *)# The runs for the window .*\n/m
/** GitHub starts scheduled runs late, especially on the hour, and drops some. */
const [offsetMinutes, delayMinutes] = [7, 30]
/** Public projects measured delays of up to five hours in 2026. */
const longDelayMinutes = 330
const earlyComment = ' # early, in case GitHub starts it late'
const [minutesPerDay, minutesPerWeek] = [24 * 60, 7 * 24 * 60]

/** One run early in the window, and a second an hour later if there is room, in case GitHub drops the first. */
function listStarts({ start, minutes }: MaintenanceWindow): readonly number[] {
  const first = minutes > offsetMinutes + delayMinutes ? offsetMinutes : 0
  const starts = [start + first]
  if (first + 60 + delayMinutes <= minutes) starts.push(start + first + 60)
  return starts
}

/** Hourly runs before the window, until one would be inside it after a long delay. A run that is early contacts no host. */
function listEarlyStarts({ start, minutes }: MaintenanceWindow): readonly number[] {
  const hours = Math.max(0, Math.ceil((offsetMinutes + longDelayMinutes - minutes) / 60))
  return Array.from({ length: hours }, (_, index) => start + offsetMinutes - (hours - index) * 60)
}

function formatCron(minuteOfWeek: number): string {
  const at = (minuteOfWeek + minutesPerWeek) % minutesPerWeek
  const cron = `${at % 60} ${Math.floor((at % minutesPerDay) / 60)} * * ${Math.floor(at / minutesPerDay)}`
  return cron === reportCron ? formatCron(at + 1) : cron
}

/** `text` is the workflow as quorate ships it. */
export function insertCronIntoUpkeepWorkflow(text: string, window: string | undefined): string {
  if (window === undefined) return text
  return text.replace(marker, (line, indent: string) => {
    const parsed = parseMaintenanceWindow(window)
    const early = listEarlyStarts(parsed).map((at) => `${indent}- cron: '${formatCron(at)}'${earlyComment}\n`)
    const inside = listStarts(parsed).map((at) => `${indent}- cron: '${formatCron(at)}'\n`)
    return [line, ...early, ...inside].join('')
  })
}

/** The reverse of insertCronIntoUpkeepWorkflow, for any window. */
export function removeCronFromUpkeepWorkflow(text: string): string {
  const entry = String.raw` *- cron: '\d+ \d+ \* \* \d'`
  return text.replace(new RegExp(`(${marker.source})(?:${entry}${earlyComment}\n)*(?:${entry}\n){1,2}`, 'm'), '$1')
}

/** Whether `cron` starts only the first of a window's runs. If that run is too late, so are the others. */
export function isFirstRunForWindow(cron: string, workflow: string): boolean {
  return /^\d+ \d+ \* \* \d$/.test(cron) && cron === (listWindowCrons(workflow)[0] ?? cron)
}

function listWindowCrons(workflow: string): readonly string[] {
  const crons = [...workflow.matchAll(/^ *- cron: *['"]?([^'"#\n]+)/gm)].map(([, cron = '']) => cron.trim())
  return crons.filter((cron) => cron !== reportCron)
}

/** `workflow` is the text of the repository's upkeep workflow; null if there is none. */
export function findUpkeepCronProblems(window: string | undefined, workflow: string | null): readonly Finding[] {
  if (window === undefined) return []
  const at = { file: labFile, path: ['upkeep', 'window'] }
  const { minutes } = parseMaintenanceWindow(window)
  if (minutes < 60) {
    const message = `the window is only ${minutes} minutes long, so a delayed scheduled run can miss it`
    return [warningFinding('window-too-short', at, message, 'make the window at least an hour long')]
  }
  if (workflow === null) return []
  if (listWindowCrons(workflow).some((cron) => startsInWindow(cron, window))) return []
  const message = `no scheduled run of ${upkeepWorkflowPath} starts within ${window}, so unattended updates never run`
  return [warningFinding('window-not-scheduled', at, message, 'commit, then run  npx --no-install quorate upgrade')]
}

/** A schedule with ranges or steps was written by hand, and is trusted. */
function startsInWindow(cron: string, window: string): boolean {
  const [, minute, hour = '', weekday = ''] = /^(\d+) (\d+|\*) \* \* (\d|\*)$/.exec(cron) ?? []
  if (minute === undefined) return true
  const expand = (field: string, count: number) =>
    field === '*' ? [...Array.from({ length: count }).keys()] : [Number(field)]
  // 4 January 1970 was a Sunday.
  const times = expand(weekday, 7).flatMap((days) =>
    expand(hour, 24).map((hours) => Date.UTC(1970, 0, 4 + days, hours, Number(minute))),
  )
  return times.some((time) => isInMaintenanceWindow(window, time))
}
