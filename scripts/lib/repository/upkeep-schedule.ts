/** Derives the upkeep workflow's cron schedule from `upkeep.window`. Pure. */
import { warningFinding, labFile, type Finding } from '../../../renderers/renderer.ts'
import { isInMaintenanceWindow, parseMaintenanceWindow } from '../procedures/upkeep/maintenance-window.ts'

export const upkeepWorkflowPath = '.github/workflows/upkeep.yml'

/** The schedule of the weekly run that reports pending updates without installing them. */
const reportCron = '37 6 * * 1'
const marker = /^( *)# The runs for the window .*\n/m
/** GitHub starts scheduled runs late, especially on the hour, and drops some. */
const [offsetMinutes, delayMinutes] = [7, 30]
const [minutesPerDay, minutesPerWeek] = [24 * 60, 7 * 24 * 60]

/** One run early in the window, and a second an hour later if there is room, in case GitHub drops the first. */
function listCrons(window: string): readonly string[] {
  const { start, minutes } = parseMaintenanceWindow(window)
  const first = minutes > offsetMinutes + delayMinutes ? offsetMinutes : 0
  const starts = [start + first]
  if (first + 60 + delayMinutes <= minutes) starts.push(start + first + 60)
  return starts.map((at) => formatCron(formatCron(at) === reportCron ? at + 1 : at))
}

function formatCron(minuteOfWeek: number): string {
  const at = minuteOfWeek % minutesPerWeek
  return `${at % 60} ${Math.floor((at % minutesPerDay) / 60)} * * ${Math.floor(at / minutesPerDay)}`
}

/** `text` is the workflow as quorate ships it. */
export function insertCronIntoUpkeepWorkflow(text: string, window: string | undefined): string {
  if (window === undefined) return text
  return text.replace(marker, (line, indent: string) => {
    const entries = listCrons(window).map((cron) => `${indent}- cron: '${cron}'\n`)
    return line + entries.join('')
  })
}

/** The reverse of insertCronIntoUpkeepWorkflow, for any window. */
export function removeCronFromUpkeepWorkflow(text: string): string {
  return text.replace(new RegExp(String.raw`(${marker.source})(?: *- cron: '\d+ \d+ \* \* \d'\n){1,2}`, 'm'), '$1')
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
  const crons = [...workflow.matchAll(/^ *- cron: *['"]?([^'"#\n]+)/gm)].map(([, cron = '']) => cron.trim())
  if (crons.some((cron) => cron !== reportCron && startsInWindow(cron, window))) return []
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
