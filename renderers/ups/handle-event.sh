#!/bin/sh
# Decides whether an event of the UPS starts the shutdown. upssched runs this as the user nut. $1 is the event from upssched.conf.
#
# upsmon's own rules are turned off. NUT 2.8.0 and 2.8.1 never forget that a UPS has run a self-test (CAL). From then on, 2.8.0 ignores a low battery, and 2.8.1
# shuts down on mains power as soon as it loses contact. 2.8.1 also does so if the UPS is on bypass, or if upsd restarts during a short outage.
#
# Files are created with touch, because a failed redirection of ":" would end the script.
set -u
on_battery=/run/nut/quorate-on-battery

has_status() {
  case " $status " in *" $1 "*) return 0 ;; esac
  return 1
}

is_on_mains() { has_status OL && ! has_status OB; }

shut_down() {
  logger -t quorate-ups -p daemon.crit "starting the shutdown, because $1 (status: ${status:-unknown})"
  # upsmon may hang for a minute on the connection to a server that is gone. On its clients, a path unit watches this file.
  touch /run/nut/quorate-shut-down
  exec /sbin/upsmon -c fsd
}

check_battery() {
  if has_status OB && has_status LB && ! has_status CAL; then shut_down 'the battery is low'; fi
}

# HA's watchdog resets a node a minute after it has lost quorum, as it does if the switch has no battery. pmxcfs shows the loss in the mode of this link.
watch_quorum() {
  status=OB losses=0
  while [ -e "$on_battery" ] && [ "$losses" -lt 3 ]; do
    sleep 2
    if [ -e /run/watchdog-mux.active ] && [ "$(stat -c %a /etc/pve/local)" = 555 ]; then losses=$((losses + 1)); else losses=0; fi
  done
  [ ! -e "$on_battery" ] || shut_down 'the node has lost quorum on battery'
}

# Before the query, which may be slow, so that the events take effect in their order.
case $1 in
on-battery)
  touch "$on_battery"
  [ ! -d /etc/pve ] || watch_quorum &
  ;;
on-mains) exec rm -f "$on_battery" ;;
esac

status=$(timeout 5 upsc "$UPSNAME" ups.status 2>/dev/null)

case $1 in
on-battery | check-battery) check_battery ;;
time-is-up)
  if has_status CAL; then
    # A calibration runs on battery although there is mains power. The timer is restarted in the background, because upssched waits for this script.
    # The first call dies of SIGPIPE if the old timer's process exits just then.
    { NOTIFYTYPE=ONBATT /sbin/upssched || NOTIFYTYPE=ONBATT /sbin/upssched; } &
  elif [ -e "$on_battery" ] && ! is_on_mains; then
    shut_down 'the UPS has been on battery for too long'
  fi
  ;;
contact-lost) if [ -e "$on_battery" ] && [ -z "$status" ]; then shut_down 'contact with the UPS was lost on battery'; fi ;;
forced-shutdown)
  # upsd keeps FSD until it restarts. If upsmon finds it on mains power in its first minute, it is left from an earlier outage.
  if has_status OB || [ -e "$on_battery" ] || [ -z "$(find /run/nut/upsmon.pid -mmin -1)" ]; then shut_down 'the NUT server has ordered it'; fi
  ;;
esac
