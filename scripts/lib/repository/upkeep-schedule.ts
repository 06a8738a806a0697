/** The schedule of the upkeep workflow, which follows from `upkeep.window`. Pure. */
import { doubt, labFile, type Finding } from '../../../renderers/renderer.ts'
import { isInWindow, parseWindow } from '../deployment/upkeep/window.ts'

export const upkeepWorkflow = '.github/workflows/upkeep.yml'

/** The weekly run that only reports. */
const reportCron = '37 6 * * 1'
const marker = /^( *)# The runs for the window .*\n/m
/** GitHub starts scheduled runs late, above all at the full hour, and drops some. Minutes. */
const [offset, delay] = [7, 30]
const [day, week] = [24 * 60, 7 * 24 * 60]

/** One run early in the window, and a second an hour later if there is room, in case GitHub drops the first. */
function listCrons(window: string): readonly string[] {
  const { start, minutes } = parseWindow(window)
  const first = minutes > offset + delay ? offset : 0
  return [first, first + 60]
    .filter((after) => after === first || after + delay <= minutes)
    .map((after) => {
      const cron = formatCron(start + after)
      return cron === reportCron ? formatCron(start + after + 1) : cron
    })
}

function formatCron(minuteOfWeek: number): string {
  const at = minuteOfWeek % week
  return `${at % 60} ${Math.floor((at % day) / 60)} * * ${Math.floor(at / day)}`
}

/** `text`: the workflow as quorate ships it. */
export function withSchedule(text: string, window: string | undefined): string {
  if (window === undefined) return text
  return text.replace(
    marker,
    (line, indent: string) =>
      line +
      listCrons(window)
        .map((cron) => `${indent}- cron: '${cron}'\n`)
        .join(''),
  )
}

/** `workflow`: the repository's; null if it has none. */
export function findScheduleProblems(window: string | undefined, workflow: string | null): readonly Finding[] {
  if (window === undefined) return []
  const at = { file: labFile, path: ['upkeep', 'window'] }
  const { minutes } = parseWindow(window)
  if (minutes < 60) {
    const message = `the window is ${minutes} minutes long, and a scheduled run can start later than that`
    return [doubt('window-too-short', at, message, 'make it at least an hour long')]
  }
  if (workflow === null) return []
  const crons = [...workflow.matchAll(/^ *- cron: *['"]?([^'"#\n]+)/gm)].map(([, cron = '']) => cron.trim())
  if (crons.some((cron) => cron !== reportCron && meetsWindow(cron, window))) return []
  const message = `no scheduled run of ${upkeepWorkflow} starts in ${window}, so nothing is updated unattended`
  return [doubt('window-not-scheduled', at, message, 'commit, and run  npx quorate upgrade')]
}

/** A schedule with ranges or steps was written by hand, and is trusted. */
function meetsWindow(cron: string, window: string): boolean {
  const [, minute, hour = '', weekday = ''] = /^(\d+) (\d+|\*) \* \* (\d|\*)$/.exec(cron) ?? []
  if (minute === undefined) return true
  const expand = (field: string, count: number) =>
    field === '*' ? [...Array.from({ length: count }).keys()] : [Number(field)]
  // 4 January 1970 was a Sunday.
  const times = expand(weekday, 7).flatMap((days) =>
    expand(hour, 24).map((hours) => Date.UTC(1970, 0, 4 + days, hours, Number(minute))),
  )
  return times.some((time) => isInWindow(window, time))
}
