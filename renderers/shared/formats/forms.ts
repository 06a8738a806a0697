/** Files of which is compared what their own reader makes of them: equal for texts that say the same, null where that cannot be told. */
import { keepalivedForm } from './keepalived-form.ts'
import { scriptForm, tincForm } from './tinc-form.ts'

export const forms = {
  'keepalived.conf': keepalivedForm,
  'tinc.conf': tincForm,
  'tinc-up': scriptForm,
} as const

export type FormName = keyof typeof forms
